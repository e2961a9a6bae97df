// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"bytes"
	"debug/elf"
	"errors"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// storedSummary uploads a file, and returns the summary in its record.
func storedSummary(t *testing.T, c upload.Core, p v1alpha1.Process, file []byte) *v1alpha1.CrashSummary {
	t.Helper()
	p.Time = metav1.Now()
	c.Record = &v1alpha1.CoreDump{Spec: v1alpha1.CoreDumpSpec{PodName: "cart", ContainerName: "app", Process: p}}
	c.Record.Namespace = "shop"
	c.ID = storage.NewID(p.Time.Time, "core")
	c.Size = int64(len(file))
	bucket := &storagetest.Memory{}
	opts := upload.Options{MaxSize: 1 << 30}
	must(t, upload.Store(t.Context(), storage.NewDumps(bucket), &c, bytes.NewReader(file), storage.Body{}, opts))
	return storagetest.Dumps(t, bucket)[0].Status.Summary
}

func TestCoreFileOfEachCodecGetsItsSummary(t *testing.T) {
	core := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Code: 1, Address: 8, PID: 7, Comm: "server", Phdr: 0x400040,
		Threads: []corefiletest.Thread{{TID: 9, PC: 0x401f2c}, {TID: 7}},
		Mappings: []corefiletest.Mapping{
			{Start: 0x400000, Size: 0x1000, Path: "/app/server", Bytes: corefiletest.FilePage(elf.EM_X86_64, bytes.Repeat([]byte{0x93}, 20), false)},
			{Start: 0x401000, Size: 0x1000, Path: "/app/server", Offset: 0x1000, Exec: true},
		},
	})
	const want = "null pointer, field at offset 8 in /app/server+0x1f2c (build-id 93939393...), thread 2 of 2"
	known := v1alpha1.Process{Executable: "a", Comm: "b", PID: 1, Signal: 6, SignalName: "SIGABRT"}
	for _, codec := range []storage.Codec{storage.CodecNone, storage.CodecGzip, storage.CodecZstd} {
		var file bytes.Buffer
		z, err := codec.NewWriter(&file, 1)
		must(t, err)
		_, err = z.Write(core)
		must(t, errors.Join(err, z.Close()))
		for _, p := range []v1alpha1.Process{{}, known} {
			s := storedSummary(t, upload.Core{Codec: codec, Summarize: FileSummarizer(nil)}, p, file.Bytes())
			if s == nil || s.Text != want || s.Signature == "" {
				t.Errorf("codec %q, process %+v: the summary is %+v, want %q and a signature", codec, p, s, want)
			}
		}
	}
}

func TestFileThatIsNotACoreGetsNoSummary(t *testing.T) {
	file := bytes.Repeat([]byte("no core "), 1000)
	if s := storedSummary(t, upload.Core{Summarize: FileSummarizer(nil)}, v1alpha1.Process{}, file); s != nil {
		t.Errorf("the summary is %+v, want none", s)
	}
}

// The process starts a thread between its stack traces and its core.
func TestSummaryOfSnapshotIsFromTheMomentOfItsStacks(t *testing.T) {
	core := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, PID: 7, Threads: []corefiletest.Thread{{TID: 7}, {TID: 8}, {TID: 9}},
	})
	c := &Crash{
		Meta:  &spool.Meta{Snapshot: true},
		Trace: &stacktrace.Report{Crash: corefile.CrashInfo{Class: elf.ELFCLASS64, PID: 7, Threads: 2}},
	}
	s := storedSummary(t, upload.Core{Summarize: c.Summarize}, v1alpha1.Process{Snapshot: true}, core)
	if s.Threads != 2 || s.Text != "Snapshot of a running process with 2 threads" {
		t.Errorf("the summary must describe the 2 threads of the stack traces: %+v", s)
	}
}
