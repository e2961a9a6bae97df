// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/corefile/corefiletest"
)

func TestParserAcceptsOtherFilesAndReportsThem(t *testing.T) {
	for _, b := range [][]byte{bytes.Repeat([]byte("no core\n"), 1000), append([]byte("\x7fELF\x02\x01\x01"), make([]byte, 1000)...)} {
		p := parsed(b)
		if !errors.Is(p.Err(), ErrNotCore) || !p.HeadDone() || p.HeadEnd() != 0 || p.PromisedSize() != 0 || !reflect.DeepEqual(p.CrashInfo(), CrashInfo{}) {
			t.Errorf("Err = %v, CrashInfo = %+v; want ErrNotCore, a finished head, no sizes and no information",
				p.Err(), p.CrashInfo())
		}
		if n, err := p.Write(b); n != len(b) || err != nil {
			t.Errorf("Write = %d, %v; want %d bytes", n, err, len(b))
		}
	}
}

func TestMalformedNotesAreReportedAndValidNotesAreKept(t *testing.T) {
	good := corefiletest.Build(server(elf.EM_X86_64))
	notes := 64 + 8*56
	change := func(at int, v uint32) []byte {
		b := bytes.Clone(good)
		binary.LittleEndian.PutUint32(b[at:], v)
		return b
	}
	file := bytes.Index(good, []byte("ELIFCORE\x00")) - 8
	for name, b := range map[string][]byte{
		"note past the end":    change(notes+20+336+4, 1<<30),
		"too many mappings":    change(file+20, 1<<20),
		"notes in the headers": change(64+8, 70),
		"name of 4 GiB":        change(notes+20+336, math.MaxUint32),
		"first note too long":  change(notes+4, math.MaxUint32),
	} {
		p := parsed(b)
		if p.Err() == nil || errors.Is(p.Err(), ErrNotCore) || !p.HeadDone() || p.PromisedSize() == 0 {
			t.Errorf("%s: Err = %v, want an error other than ErrNotCore, a finished head and a promised size", name, p.Err())
		}
		if info := p.CrashInfo(); name == "note past the end" && (info.Signal != 11 || info.TID != 102) {
			t.Errorf("%s: CrashInfo = %+v, want signal 11 in thread 102", name, info)
		}
	}
}

func TestTruncatedCoreHasPartialCrashInfo(t *testing.T) {
	core := corefiletest.Build(server(elf.EM_X86_64))
	for n := 0; n < len(core); n += 7 {
		p := parsed(core[:n])
		info := p.CrashInfo()
		if p.Err() != nil || n >= 512+20+336 && info.TID != 102 || p.HeadDone() && (info.Executable != "/app/server" || info.Rank != 3) {
			t.Fatalf("%d bytes: %v: %+v", n, p.Err(), info)
		}
		if n >= 64 && n < 512 || n >= 512+20+336 { // between them, the note of the first thread is truncated
			if file := readFile(t, core[:n]); file.PromisedSize != int64(len(core)) && n >= 512 || n >= 512 && file.TID != 102 {
				t.Fatalf("%d bytes as a file: %+v", n, file)
			}
		}
	}
}

func TestCoreTruncatedInNotesIsNoSnapshot(t *testing.T) {
	s := server(elf.EM_X86_64)
	s.Signals = true
	s.ProcessNotes = corefiletest.BeforeThreads
	slices.Reverse(s.Threads) // createdump can write the crashing thread last
	last := &s.Threads[len(s.Threads)-1]
	last.Signal = 11
	last.SiginfoSignal = 11
	core := corefiletest.Build(s)
	end := int(parsed(core).HeadEnd())
	for n := 512; n < end; n += 4 {
		info := readFile(t, core[:n])
		if info.Signal == 0 && info.Threads > 0 || info.Rank > 0 {
			t.Fatalf("%d bytes of %d as a file: %+v", n, end, info)
		}
		if stream := parsed(core[:n]).CrashInfo(); stream.Signal == 0 && stream.Threads > 0 || stream.Rank > 0 {
			t.Fatalf("%d bytes of %d as a stream: %+v", n, end, stream)
		}
	}
	if info := readFile(t, core[:end]); info.Signal != 11 || info.Rank == 0 {
		t.Errorf("CrashInfo = %+v, want signal 11 and a rank", info)
	}
}

func TestParserPanicDoesNotInterruptStream(t *testing.T) {
	core := corefiletest.Build(server(elf.EM_X86_64))
	p := NewParser()
	defer p.Close()
	_, _ = p.Write(core[:64])
	p.next = func() (piece, bool) { panic("bug") }
	n, err := p.Write(core[64:])
	if n != len(core)-64 || err != nil || p.Err() == nil || !p.HeadDone() {
		t.Errorf("Write = %d, %v, and Err = %v; want all bytes accepted, a finished head, and the panic only in Err",
			n, err, p.Err())
	}
	_, _ = p.Write(core)
	_ = p.CrashInfo()
}

func FuzzParser(f *testing.F) {
	for _, machine := range machines {
		s := server(machine)
		for i := range s.Mappings { // keep the input small, because the fuzzer minimizes it byte by byte
			m := &s.Mappings[i]
			m.Bytes = m.Bytes[:min(len(m.Bytes), 0x900)]
		}
		s.Threads = s.Threads[:3]
		s.XStateSize = 4
		f.Add(corefiletest.Build(s), uint16(7))
		s.ManySegments = true
		s.BySize = true
		f.Add(corefiletest.Build(s), uint16(4096))
	}
	f.Add(corefiletest.Core(4096, 1), uint16(1))
	for _, sample := range corefiletest.Samples() {
		if len(sample.Core) < 1<<16 {
			f.Add(sample.Core, uint16(99))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte, piece uint16) {
		whole := parsed(b)
		p := NewParser()
		defer p.Close()
		for rest := b; len(rest) > 0; {
			n := min(len(rest), int(piece)+1)
			_, _ = p.Write(rest[:n])
			rest = rest[n:]
		}
		info := whole.CrashInfo()
		if !reflect.DeepEqual(p.CrashInfo(), info) || fmt.Sprint(p.Err()) != fmt.Sprint(whole.Err()) || p.HeadEnd() != whole.HeadEnd() {
			t.Fatalf("read in pieces: %+v, %v; want the same as at once, with the same end of the head: %+v, %v",
				p.CrashInfo(), p.Err(), info, whole.Err())
		}
		if err := whole.Err(); err != nil && strings.Contains(err.Error(), "reading the core:") {
			t.Fatal(err) // the parser panicked
		}
		if len(info.Frames) > MaxFrames || len(info.Modules) > maxModules || len(info.Others) > maxOthers || whole.HeadEnd() < 0 || whole.PromisedSize() < 0 {
			t.Fatalf("CrashInfo of the stream = %+v, want frames, modules and threads within their limits, and no negative sizes",
				info)
		}
		inFile := &Core{file: bytes.NewReader(b), size: int64(len(b))}
		if err := inFile.read(); err != nil || inFile.err != nil && strings.Contains(inFile.err.Error(), "reading the core:") {
			t.Fatalf("read = %v, and the core has the problem %v; want no error and no panic", err, inFile.err)
		}
		if started := inFile.StartStrings(); slices.Contains(started, "") {
			t.Fatalf("StartStrings = %q, want no empty one", started)
		}
		file := inFile.CrashInfo()
		if len(file.Frames) > MaxFrames || len(file.Modules) > maxModules || len(file.Others) > maxOthers || file.PromisedSize < 0 {
			t.Fatalf("CrashInfo of the file = %+v, want frames, modules and threads within their limits, and no negative size",
				file)
		}
		h, err := ReadHeader(bytes.NewReader(b))
		if err == nil && whole.PromisedSize() != 0 && h.PromisedSize != whole.PromisedSize() || (err != nil) != errors.Is(whole.Err(), ErrNotCore) && len(b) >= 64 {
			t.Fatalf("ReadHeader = %+v, %v; want it to agree with the parser, which has the size %d and the error %v",
				h, err, whole.PromisedSize(), whole.Err())
		}
	})
}
