// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package socket

import (
	"bytes"
	"cmp"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
)

// compile returns a program that runs statements, and then crashes with the text order on its
// stack.
func compile(t *testing.T, statements string) string {
	t.Helper()
	return stacktest.Compile(t, "unused.c", `
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
static char *map(long address, long size, int flags) {
	return mmap((void *)address, size, PROT_READ | PROT_WRITE, MAP_FIXED | MAP_ANONYMOUS | MAP_NORESERVE | flags, -1, 0);
}
int main(int argc, char **argv) {
	char order[] = "`+order+`";
	`+statements+`
	return *(volatile int *)8;
}`)
}

const order = "order 4711"

// coreOf returns the core in an entry.
func coreOf(t *testing.T, e *spool.Entry) []byte {
	t.Helper()
	f, err := e.OpenCore()
	must(t, err)
	defer f.Close()
	b, err := io.ReadAll(f)
	must(t, err)
	return b
}

// checkMemory checks the stack of a program from compile, and the texts at addresses.
func checkMemory(t *testing.T, file []byte, texts map[uint64]string) *corefile.Core {
	t.Helper()
	core, err := corefile.Open(bytes.NewReader(file), int64(len(file)))
	must(t, err)
	stack := make([]byte, 128)
	if err := core.ReadMemory(stack, core.Threads(1)[0].SP); err != nil || !bytes.Contains(stack, []byte(order)) {
		t.Errorf("the stack begins with %q, want %q in it; %v", stack, order, err)
	}
	for address, want := range texts {
		got := make([]byte, len(want))
		if err := core.ReadMemory(got, address); err != nil || string(got) != want {
			t.Errorf("the memory at %#x is %q, want %q; %v", address, got, want, err)
		}
	}
	return core
}

// The kernel would send 100 GiB, and allocate 1 GiB within the memory limit of the container.
func TestUnusedMemoryIsNotRequestedFromTheKernel(t *testing.T) {
	program := compile(t, `
	strcpy(map(1L << 40, 100L << 30, MAP_PRIVATE) + (50L << 30), "private");
	strcpy(map(2L << 40, 1L << 30, MAP_SHARED) + (1L << 29), "shared.");`)
	s, _, done := startCapturer(t, capture.Decision{Action: capture.Keep}, "")
	inPod(t, exec.Command(program))
	kerneltest.Receive(t, done)
	e, _, o := entry(t, s)
	if o.Truncated != "" || o.Size != o.PromisedSize || o.Size > 64<<20 {
		t.Fatalf("the outcome is %+v, want a complete dump of at most 64 MiB", o)
	}
	checkMemory(t, coreOf(t, e), map[uint64]string{1<<40 + 50<<30 - 1: "\x00private", 2<<40 + 1<<29 - 1: "\x00shared."})
}

// The node handler reads such a core from the memory, where a mapped file can block it. The kernel
// writes its own core until the socket is full, so a file at a low address blocks that too. It
// sends the zeros of a gap only before the next page with data.
func TestP6_CoreWithoutGapsIsWholeOrMarkedAndHasItsStack(t *testing.T) {
	program := compile(t, `
	strcpy(map(1L << 40, 104L << 20, MAP_PRIVATE), "private")[(104 << 20) - 1] = 1;
	if (argc > 1) {
		int file = open(argv[1], O_RDONLY);
		lseek(file, 0, SEEK_END); // FUSE must know the size
		mmap((void *)(strcmp(argv[2], "low") ? 2L << 40 : 1L << 30), 1 << 20, PROT_READ, MAP_SHARED | MAP_FIXED, file, 0);
		write(open("/proc/self/coredump_filter", O_WRONLY), "0x7f", 4); // all kinds of mappings
	}`)
	for name, test := range map[string]struct {
		direct bool
		// file is the place of a file that blocks, or "".
		file  string
		want  spool.Reason
		texts map[uint64]string
	}{
		"disk":              {false, "", "", map[uint64]string{1 << 40: "private", 1<<40 + 50<<20: "\x00"}},
		"disk, high file":   {false, "high", spool.ReasonStalled, map[uint64]string{1 << 40: "private"}},
		"disk, low file":    {false, "low", spool.ReasonStalled, map[uint64]string{1 << 40: "private"}},
		"direct":            {true, "", "", map[uint64]string{1 << 40: "private", 1<<40 + 50<<20: "\x00"}},
		"direct, high file": {true, "high", spool.ReasonStalled, nil}, // the last 64 KiB can be missing
		"direct, low file":  {true, "low", spool.ReasonStalled, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s, h, done := startCapturer(t, capture.Decision{Action: capture.Keep, Traces: true, Direct: true}, "", func(c *capture.Config) {
				if test.direct {
					c.MinFreeBytes = 1 << 60
				}
				if test.file != "" {
					c.StallTimeout = capture.Duration(time.Second)
				}
			})
			cmd := forPod(t, exec.Command(program))
			if test.file != "" {
				slow := filepath.Join(t.TempDir(), "slow.file")
				defer kerneltest.SlowFile(t, slow, 1<<20)()
				cmd.Args = append(cmd.Args, slow, test.file)
			}
			must(t, cmd.Start())
			ended := make(chan struct{})
			go func() { _ = cmd.Wait(); close(ended) }()
			t.Cleanup(func() { <-ended }) // before its cgroup is removed
			kerneltest.Receive(t, done)
			e, _, o := entry(t, s)
			if held := strings.Contains(o.Error, "still holds the process"); held != (test.file == "low") {
				t.Errorf("the outcome has the error %q, want that it reports a held process: %t", o.Error, !held)
			} else if !held {
				kerneltest.Receive(t, ended) // while the file still blocks
			}
			var file []byte
			reason := o.Truncated
			if test.direct {
				file, reason = kerneltest.Receive(t, h.uploaded), o.DirectEnded
			} else {
				file = coreOf(t, e)
			}
			size := checkMemory(t, file, test.texts).Header().PromisedSize
			if isCut := int64(len(file)) < size; reason != test.want || isCut != (reason != "") || size > 32<<20 {
				t.Errorf("the core has %d of %d bytes and the outcome %+v, want no gap and the reason %q", len(file), size, o, test.want)
			}
		})
	}
}

// A hanging file system then blocks the kernel, and not the node handler.
func TestLargeCoreThatKeepsItsGapsHasTheOrderOfTheKernel(t *testing.T) {
	program := compile(t, `memset(map(1L << 40, 260 << 20, MAP_PRIVATE), 'x', 260 << 20);`)
	s, _, done := startCapturer(t, capture.Decision{Action: capture.Keep}, "")
	inPod(t, exec.Command(program))
	kerneltest.Receive(t, done)
	e, _, _ := entry(t, s)
	segments := checkMemory(t, coreOf(t, e), map[uint64]string{1<<40 + 260<<20 - 1: "x"}).Segments()
	if !slices.IsSortedFunc(segments, func(a, b corefile.Segment) int { return cmp.Compare(a.Offset, b.Offset) }) {
		t.Errorf("the core has the segments %+v, want the order of the kernel", segments)
	}
}
