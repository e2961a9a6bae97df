// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"bytes"
	"crypto/sha256"
	"debug/elf"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestDumpsOfEachCodecAreStored(t *testing.T) {
	core := corefiletest.Core(3<<20, 1)
	sum := sha256.Sum256(core)
	member := gz(core)
	members := append(gz(core[:1<<20]), gz(core[1<<20:])...)
	for _, codec := range []storage.Codec{storage.CodecNone, storage.CodecGzip, storage.CodecZstd} {
		r := start(t, func(o *Options, _ *storagetest.Faulty) { o.Codec = codec })
		dumps := []*fakeDump{
			{pod: "plain", data: core, promised: 3 << 20},
			{pod: "gz", data: member, codec: storage.CodecGzip, promised: 3 << 20},
			{pod: "zst", data: zst(core), codec: storage.CodecZstd, promised: 3 << 20},
			{pod: "members", data: members, codec: storage.CodecGzip, promised: 3 << 20},
			{pod: "truncated", data: core[:1<<20], promised: 3 << 20},
		}
		for _, d := range dumps {
			if !r.Offer(d) {
				t.Fatal("the pool did not accept the dump")
			}
		}
		eventually(t, "all dumps are processed", r.empty)
		got := r.stored(t)
		for _, d := range dumps {
			rec := got[d.pod]
			if rec == nil || !d.removed() {
				t.Errorf("%s as %q: stored %v, removed %v", d.pod, codec, rec != nil, d.removed())
				continue
			}
			st := rec.Status
			want := codec
			if d.codec != storage.CodecNone {
				want = d.codec
				if st.StoredSize != int64(len(d.data)) {
					t.Errorf("%s: stored %d of %d bytes", d.pod, st.StoredSize, len(d.data))
				}
			}
			truncated := d.pod == "truncated"
			if st.Codec != string(want) || st.Truncated != truncated || (st.TruncatedReason != "") != truncated || st.PromisedSize != 3<<20 || st.UploadTime == nil ||
				!truncated && (st.SHA256 != hex.EncodeToString(sum[:]) || st.Size != 3<<20) {
				t.Errorf("%s as %q: %+v", d.pod, codec, st)
			}
		}
	}
}

func TestRecordContainsCrashInfo(t *testing.T) {
	core := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Code: 1, Address: 8, PID: 7, Comm: "server", Phdr: 0x400040,
		Threads: []corefiletest.Thread{{TID: 9, PC: 0x401f2c}, {TID: 7}},
		Mappings: []corefiletest.Mapping{
			{Start: 0x400000, Size: 0x1000, Path: "/app/server", Bytes: corefiletest.FilePage(elf.EM_X86_64, bytes.Repeat([]byte{0x93}, 20), false)},
			{Start: 0x401000, Size: 0x1000, Path: "/app/server", Offset: 0x1000, Exec: true},
		},
	})
	r := start(t, nil)
	dumps := []*fakeDump{
		{pod: "plain", data: core},
		{pod: "gz", data: gz(core), codec: storage.CodecGzip},
		{pod: "zst", data: zst(core), codec: storage.CodecZstd},
		{pod: "known", data: core, process: v1alpha1.Process{Executable: "a", Comm: "b", PID: 1, Signal: 6, SignalName: "SIGABRT"}},
	}
	for _, d := range dumps {
		r.Offer(d)
	}
	eventually(t, "all dumps are processed", r.empty)
	stored := r.stored(t)
	if len(stored) != len(dumps) {
		t.Errorf("%d of %d dumps are stored", len(stored), len(dumps))
	}
	for pod, rec := range stored {
		p := rec.Spec.Process
		p.Time = metav1.Time{}
		want := v1alpha1.Process{Executable: "/app/server", Comm: "server", PID: 7, Signal: 11, SignalName: "SIGSEGV"}
		if pod == "known" {
			want = dumps[3].process
		}
		if p != want || rec.Status.PromisedSize != int64(len(core)) || rec.Status.Truncated {
			t.Errorf("%s: process %+v, status %+v; want process %+v and a complete core", pod, p, rec.Status, want)
		}
	}
}

// The name of a core file can end with the process ID (kernel.core_uses_pid), or with a number that
// belongs to the name of the program.
func TestFieldsFromFileNamesAreCorrected(t *testing.T) {
	server := corefile.CrashInfo{Executable: "/app/x", Comm: "server", PID: 77}
	python := corefile.CrashInfo{Executable: "/usr/bin/python3.11", Comm: "python3.11", PID: 5}
	for _, c := range []struct {
		name v1alpha1.Process
		core corefile.CrashInfo
		want v1alpha1.Process
	}{
		{v1alpha1.Process{Comm: "worker"}, server, v1alpha1.Process{Executable: "/app/x", Comm: "worker", PID: 77}},
		{v1alpha1.Process{Comm: "worker", PID: 42}, server, v1alpha1.Process{Executable: "/app/x", Comm: "worker", PID: 42}},
		{v1alpha1.Process{Executable: "x"}, server, v1alpha1.Process{Executable: "/app/x", Comm: "server", PID: 77}},
		{v1alpha1.Process{Comm: "python3", PID: 11}, python, v1alpha1.Process{Executable: "/usr/bin/python3.11", Comm: "python3.11", PID: 5}},
		{v1alpha1.Process{Executable: "python3", PID: 11}, python, v1alpha1.Process{Executable: "/usr/bin/python3.11", Comm: "python3.11", PID: 5}},
	} {
		d := &v1alpha1.CoreDump{Spec: v1alpha1.CoreDumpSpec{Process: c.name, Capture: v1alpha1.Capture{Mode: v1alpha1.CaptureFile}}}
		if addCrashInfo(d, c.core); d.Spec.Process != c.want {
			t.Errorf("%+v became %+v, want %+v", c.name, d.Spec.Process, c.want)
		}
	}
}

func TestExecutableIsEscapedInLog(t *testing.T) {
	r := start(t, nil)
	d := newDump("a")
	d.process.Executable = "a\n\x1b[2Jb"
	r.Offer(d)
	eventually(t, "the dump is stored", d.removed)
	r.stop()
	if log := r.log.String(); strings.Contains(log, "\x1b") || !strings.Contains(log, "[coredump] Uploaded") {
		t.Errorf("got log %q", log)
	}
}

func TestInvalidCoreIsUploaded(t *testing.T) {
	evil := corefiletest.Core(5000, 1)
	binary.LittleEndian.PutUint64(evil[64+56+32:], math.MaxUint64) // a size of 16 EiB
	binary.LittleEndian.PutUint32(evil[64+2*56+4:], math.MaxUint32)
	r := start(t, nil)
	for pod, data := range map[string][]byte{"evil": evil, "none": bytes.Repeat([]byte("no core "), 1000)} {
		r.Offer(&fakeDump{pod: pod, data: data})
	}
	eventually(t, "all dumps are processed", r.empty)
	got := r.stored(t)
	if len(got) != 2 || !got["evil"].Status.Truncated || got["none"].Status.Truncated {
		t.Errorf("stored %+v, want 2 dumps: evil truncated, and none complete", got)
	}
}

func TestCompressedFileThatIsCutShortIsStoredAsTruncated(t *testing.T) {
	core := corefiletest.Core(1<<20, 1)
	for codec, whole := range map[storage.Codec][]byte{storage.CodecGzip: gz(core), storage.CodecZstd: zst(core)} {
		r := start(t, nil)
		d := &fakeDump{pod: "p", data: whole[:len(whole)/2], codec: codec}
		r.Offer(d)
		eventually(t, "the dump is processed", r.empty)
		if !d.removed() {
			t.Fatalf("%s: the file is quarantined as %q, want an upload", codec, d.quarantined)
		}
		st := r.stored(t)["p"].Status
		if !st.Truncated || st.Size < int64(len(core)/4) || st.SHA256 != fmt.Sprintf("%x", sha256.Sum256(core[:st.Size])) {
			t.Errorf("%s: the status is %+v, want the first half of the core, marked as truncated", codec, st)
		}
	}
}

func TestCorruptFileIsQuarantined(t *testing.T) {
	core := corefiletest.Core(100_000, 1)
	whole := gz(core)
	broken := append([]byte(nil), whole...)
	broken[len(broken)/2] ^= 1
	for what, c := range map[string]struct {
		d    *fakeDump
		want QuarantineReason
	}{
		"only a header":    {&fakeDump{data: whole[:12], codec: storage.CodecGzip}, QuarantineCorrupt},
		"a flipped bit":    {&fakeDump{data: broken, codec: storage.CodecGzip}, QuarantineCorrupt},
		"trailing garbage": {&fakeDump{data: append(gz(core), "garbage"...), codec: storage.CodecGzip}, QuarantineCorrupt},
		"another codec":    {&fakeDump{data: whole, codec: storage.CodecZstd}, QuarantineCorrupt},
		"no whole block":   {&fakeDump{data: zst(core)[:50_000], codec: storage.CodecZstd}, QuarantineCorrupt},
		"too large":        {&fakeDump{data: gz(make([]byte, 1<<20)), codec: storage.CodecGzip}, QuarantineTooLarge},
	} {
		r := start(t, func(o *Options, _ *storagetest.Faulty) { o.MaxSize = 200_000 })
		d := c.d
		d.pod = "p"
		r.Offer(d)
		eventually(t, "the dump is processed", r.empty)
		if d.quarantined != c.want || d.removed() || len(r.stored(t)) != 0 || r.leftovers(t) != 0 {
			t.Errorf("%s: quarantined as %q, removed %v", what, d.quarantined, d.removed())
		}
	}
}

func TestCoreWithoutSignalAndExitIsASnapshot(t *testing.T) {
	exited := v1alpha1.Process{Exit: &v1alpha1.ContainerExit{}}
	for name, c := range map[string]struct {
		known v1alpha1.Process
		info  corefile.CrashInfo
		want  bool
	}{
		"gcore":              {info: corefile.CrashInfo{Threads: 2}, want: true},
		"gdb after a fault":  {info: corefile.CrashInfo{Threads: 2, Signal: 11}},
		"unreadable core":    {},
		"signal in its name": {known: v1alpha1.Process{Signal: 6}, info: corefile.CrashInfo{Threads: 2}},
		"exit":               {known: exited, info: corefile.CrashInfo{Threads: 2}},
	} {
		if FillProcess(&c.known, c.info); c.known.Snapshot != c.want {
			t.Errorf("%s: the core is a snapshot: %t, want %t", name, c.known.Snapshot, c.want)
		}
	}
}
