// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/spool"
)

// piped is the core of a direct upload.
type piped struct {
	pipe *os.File
	size int64
}

func (n *fakeNodeHandler) Upload(_ *ipc.Request, core *os.File, size int64) {
	n.uploads <- piped{core, size}
}

// newFullHost returns a host without space, and a function that waits for its direct upload.
func newFullHost(t *testing.T, configure ...func(*capture.Config)) (h *host, upload func() piped) {
	t.Helper()
	h = newHost(t, append(configure, func(c *capture.Config) { c.MinFreeBytes = 1 << 60 })...)
	h.installCorestack()
	n, _ := h.nodeHandler(capture.Decision{Action: capture.Keep, Traces: true, Direct: true})
	close(n.proceed)
	return h, func() piped {
		t.Helper()
		select {
		case p := <-n.uploads:
			t.Cleanup(func() { p.pipe.Close() })
			return p
		case <-n.ended:
			if len(n.uploads) > 0 {
				return <-n.uploads
			}
			_, _, o := h.entry()
			t.Fatalf("the capture has ended with %+v, want a direct upload", o)
			return piped{}
		}
	}
}

// save reads the pipe into a file, and opens it as a whole core.
func (p piped) save(t *testing.T) *dump {
	t.Helper()
	d, n := p.read(t)
	if n != p.size {
		t.Fatalf("the pipe has %d bytes, want %d", n, p.size)
	}
	return d
}

// read is like save for a core that can lack its end. It also returns the number of bytes.
func (p piped) read(t *testing.T) (*dump, int64) {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "core"))
	must(t, err)
	t.Cleanup(func() { f.Close() })
	n, err := io.Copy(f, p.pipe)
	must(t, err)
	core, err := corefile.Open(f, n)
	must(t, err)
	if promised := core.Header().PromisedSize; promised != p.size {
		t.Errorf("the core has %d bytes, want the %d of its headers", p.size, promised)
	}
	return &dump{Core: core, t: t, path: f.Name(), file: f}, n
}

func TestDirectUploadHasEachKindOfMemory(t *testing.T) {
	program := compileMemory(t)
	for kind, size := range map[string]uint64{"reserved": 100 * gib, "memfd": 256 * mib, "orphan": 32 * mib} {
		t.Run(kind, func(t *testing.T) {
			h, upload := newFullHost(t)
			v := h.startProgram(program, kind, size, 8*mib)
			v.crash()
			d := upload().save(t)
			if size := d.Header().PromisedSize; size > 40*mib {
				t.Errorf("the core has %d bytes, want one without any gap", size)
			}
			d.checkThreePages(v.addr, size)
			d.checkDebugger("gdb", program, []string{"bt", "p *(char **)(heap + 4096) == heap + 4096"}, "crash_here", "$1 = 1")
			e, _, o := h.entry()
			if o.Suppressed != spool.ReasonNoSpace || o.Error != "" || e.Has(spool.CoreFile) || e.Has(spool.HeadFile) {
				t.Errorf("outcome = %+v, want ReasonNoSpace, no error, and no part of the core on the node", o)
			}
			checkTraceHas(t, e, "crash_here")
		})
	}
}

func TestDirectUploadHasThePagesOfFiles(t *testing.T) {
	h, upload := newFullHost(t)
	v := h.start("file 8", volumeEnv+"="+mountVolume(t))
	v.crash()
	want := make([]byte, 8*mib)
	_, _ = seeded(8).Read(want) // never fails
	upload().save(t).check(v.addr, want, "the content of the file")
}

func TestP18_DirectUploadOfAKilledProcessEndsEarly(t *testing.T) {
	program := compileMemory(t, "-static")
	h, upload := newFullHost(t)
	v := h.startProgram(program, "reserved", mib, 64*mib)
	v.crash()
	p := upload()
	must(t, v.cmd.Process.Kill())
	if n, err := io.Copy(io.Discard, p.pipe); err != nil || n >= p.size {
		t.Errorf("the pipe has %d of %d bytes, want fewer; %v", n, p.size, err)
	}
	if e, _, o := h.entry(); o.Suppressed != spool.ReasonNoSpace || o.Error == "" || o.DirectEnded != spool.ReasonKilled || !e.Has(spool.TraceFile) {
		t.Errorf("outcome = %+v, want ReasonNoSpace, the error of the upload, ReasonKilled, and the stacks", o)
	}
}

func TestStacksOf2000ThreadsNeedNoSpace(t *testing.T) {
	program := compileMemory(t)
	h, upload := newFullHost(t)
	h.startProgram(program, "reserved", mib, mib, "THREADS=2000").crash()
	if threads := upload().save(t).Threads(5000); len(threads) < 2000 {
		t.Errorf("the core has %d threads, want at least 2000", len(threads))
	}
	e, _, _ := h.entry()
	checkTraceHas(t, e, "crash_here")
}
