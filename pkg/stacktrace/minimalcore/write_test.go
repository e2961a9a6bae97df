// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package minimalcore

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/test/required"
)

var must = required.NoError

// The ELF header has 16 bits for the number of segments. Databases and JVMs can have more mappings.
func TestCoreWithManyMappings(t *testing.T) {
	const page, stack = 0x1000, 0x7ff0_0000_0000
	p := corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Code: 1, PID: 7, Comm: "server", Threads: []corefiletest.Thread{{TID: 7, PC: page, SP: stack}},
	}
	for i := range uint64(70_000) {
		p.Mappings = append(p.Mappings, corefiletest.Mapping{Start: (2*i + 1) * page, Size: page, Exec: i == 0})
	}
	content := bytes.Repeat([]byte("stack..."), page/8)
	p.Mappings = append(p.Mappings, corefiletest.Mapping{Start: stack, Size: page, Bytes: content})
	whole := corefiletest.Build(p)
	pages, err := Select(bytes.NewReader(whole), int64(len(whole)), func(*corefile.Core) []stacktrace.File { return nil })
	must(t, err)
	var minimal bytes.Buffer
	must(t, Write(&minimal, bytes.NewReader(whole), int64(len(whole)), pages))
	core, err := corefile.Open(bytes.NewReader(minimal.Bytes()), int64(minimal.Len()))
	must(t, err)
	got := make([]byte, page)
	if err := core.ReadMemory(got, stack); err != nil || !bytes.Equal(got, content) || core.CrashInfo().PID != 7 {
		t.Errorf("ReadMemory = %v, CrashInfo = %+v; want the unchanged stack and PID 7", err, core.CrashInfo())
	}
	// Stack traces need the segments of code, which have no content.
	if got := core.Segments(); len(got) != len(p.Mappings) || got[0].Flags&elf.PF_X == 0 {
		t.Errorf("the minimal core has %d segments, want one for each of the %d mappings", len(got), len(p.Mappings))
	}
}

// The kernel can write the memory in another order than that of the addresses.
func TestTruncatedCoreKeepsOtherSegments(t *testing.T) {
	const page, stack = 0x1000, 0x7ff0_0000_0000
	content := bytes.Repeat([]byte("stack..."), page/8)
	p := corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Code: 1, PID: 7, Comm: "server", Threads: []corefiletest.Thread{{TID: 7, PC: page, SP: stack}},
		Mappings: []corefiletest.Mapping{{Start: page, Size: 2 * page, Bytes: make([]byte, 2*page)}, {Start: stack, Size: page, Bytes: content}},
		BySize:   true,
	}
	whole := corefiletest.Build(p)
	for name, change := range map[string]func(core []byte) []byte{
		"truncated": func(core []byte) []byte { return core[:len(core)-2*page+100] },
		"forged": func(core []byte) []byte {
			last := core[64+2*56:] // program header
			binary.LittleEndian.PutUint64(last[32:], 1<<62)
			return core
		},
	} {
		core := change(bytes.Clone(whole))
		all := Pages{}
		for i := range int64(len(core)/page + 1) {
			all[i] = true
		}
		var minimal bytes.Buffer
		if err := Write(&minimal, bytes.NewReader(core), int64(len(core)), all); err != nil {
			t.Fatalf("%s: Write: %v", name, err)
		}
		got := make([]byte, page)
		opened, err := corefile.Open(bytes.NewReader(minimal.Bytes()), int64(minimal.Len()))
		if err != nil || opened.ReadMemory(got, stack) != nil || !bytes.Equal(got, content) {
			t.Fatalf("%s: got %.20q, %v", name, got, err)
		}
		for _, s := range opened.Segments() {
			if s.Size != int64(s.End-s.Start) {
				t.Errorf("%s: the segment at %#x lacks content, so gdb shows zeros; want content after the end of the file", name, s.Start)
			}
		}
	}
}
