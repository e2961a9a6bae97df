// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package heldcore_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/pkg/node/capture/process"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

var must = required.NoError

// Whether the kernel writes zeros for a missing page depends on the kind of the mapping.
func TestAllLayoutsHaveTheBytesOfTheKernel(t *testing.T) {
	program := stacktest.Compile(t, "mappings.c", mappingsSource)
	h := kerneltest.HoldCrashes(t)(nil, program, t.TempDir()+"/file")
	vvar := vvarAddress(t, h.PID)
	core := openHeld(t, h)
	files := map[string]*os.File{}
	for name, layout := range map[string]*heldcore.Layout{"whole": core.Whole(0), "cut": core.Cut(1<<40, nil), "cut early": core.Cut(8<<20, nil)} {
		if layout.Head == nil {
			t.Fatalf("%s has the layout of the kernel, want another one", name)
		}
		files[name] = write(t, core, layout)
	}

	h.Finish()
	kernel := parse(t, h.Core)
	for name, file := range files {
		rearranged := parse(t, file)
		same := int64(0)
		for _, s := range kernel.Segments() {
			for at := s.Start; at < s.Start+uint64(s.Size) && s.Start != vvar; at += page {
				var got, want [page]byte
				must(t, kernel.ReadMemory(want[:], at))
				switch err := rearranged.ReadMemory(got[:], at); {
				case err == nil && got == want:
					same += page
				case err == nil || name == "whole" || name == "cut" && want != [page]byte{}:
					t.Fatalf("%s: the page at %#x begins with %x, want %x; %v", name, at, got[:16], want[:16], err)
				}
			}
		}
		if same < 6<<20 {
			t.Errorf("%s has %d bytes of memory, want at least 6 MiB", name, same)
		}
	}
}

const page = 4096

// openHeld opens the core of a held process until the test ends.
func openHeld(t *testing.T, h *kerneltest.Held) *heldcore.Core {
	t.Helper()
	head, err := h.Core.Seek(0, io.SeekEnd)
	must(t, err)
	core, err := heldcore.Open(h.Core, head, open(t, h.PID))
	must(t, err)
	t.Cleanup(core.Close)
	return core
}

func parse(t *testing.T, file *os.File) *corefile.Core {
	t.Helper()
	size, err := file.Seek(0, io.SeekEnd)
	must(t, err)
	core, err := corefile.Open(file, size)
	must(t, err)
	return core
}

// open opens the memory of a held process until the test ends.
func open(t *testing.T, pid int) heldcore.Process {
	t.Helper()
	p, err := process.Open(pid, 0, nil, time.Now())
	must(t, err)
	defer p.Close()
	memory, err := p.Memory()
	must(t, err)
	t.Cleanup(memory.Close)
	held, err := memory.Open()
	must(t, err)
	return held
}

// write writes the file for a layout with its own head.
func write(t *testing.T, core *heldcore.Core, layout *heldcore.Layout) *os.File {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "core"))
	must(t, err)
	t.Cleanup(func() { file.Close() })
	off, err := io.Copy(file, layout.Head)
	must(t, err)
	for buf := make([]byte, 100_000); off < layout.End; {
		pieces, err := core.Read(layout, buf, off)
		if err != nil || len(pieces) == 0 {
			t.Fatalf("read at offset %#x: no pieces, %v", off, err)
		}
		for _, p := range pieces {
			_, err := file.WriteAt(p.Data, off+p.Zeros)
			must(t, err)
			off += p.Size()
		}
	}
	must(t, file.Truncate(off))
	return file
}

// vvarAddress returns the address of the data of the vDSO. Linux 6.18 writes zeros for it, and 7.3
// the current values of its clock.
func vvarAddress(t *testing.T, pid int) uint64 {
	t.Helper()
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	must(t, err)
	var address uint64
	_, err = fmt.Sscanf(string(regexp.MustCompile(`.* \[vvar\]`).Find(maps)), "%x-", &address)
	must(t, err)
	return address
}

// mappingsSource is a program that maps memory of all kinds, and crashes.
const mappingsSource = `
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/userfaultfd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { PAGE = 4096, SIZE = 1 << 20 };

static char *map(int protection, int flags, int file, size_t size)
{
	char *m = mmap(0, size, protection, flags | (file < 0 ? MAP_ANONYMOUS : 0), file, 0);
	return m == MAP_FAILED ? 0 : m;
}

static char *filled(size_t size)
{
	char *m = map(PROT_READ | PROT_WRITE, MAP_PRIVATE, -1, size);
	for (size_t i = 0; i < size; i++)
		m[i] = i / 7;
	return m;
}

int main(int argc, char **argv)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now); // the kernel maps the time into the process

	char *sparse = map(PROT_READ | PROT_WRITE, MAP_PRIVATE, -1, 16 * SIZE);
	sparse[5 * PAGE] = sparse[9 * SIZE] = 1;
	char *dropped = filled(SIZE);
	madvise(dropped + PAGE, 3 * PAGE, MADV_DONTNEED);
	madvise(dropped + 9 * PAGE, 3 * PAGE, MADV_FREE);
	madvise(dropped + 20 * PAGE, PAGE, 102); // MADV_GUARD_INSTALL
	char *hidden = filled(SIZE);
	mprotect(hidden + 3 * PAGE, 5 * PAGE, PROT_NONE);
	mprotect(hidden + 50 * PAGE, 50 * PAGE, PROT_READ);
	madvise(filled(SIZE), SIZE / 2, MADV_DONTDUMP);
	char *huge = map(PROT_READ | PROT_WRITE, MAP_PRIVATE, -1, 8 * SIZE);
	madvise(huge, 8 * SIZE, MADV_HUGEPAGE);
	memset(huge + SIZE, 1, 3 * SIZE);
	char *same = filled(SIZE);
	memset(same, 3, SIZE);
	madvise(same, SIZE, MADV_MERGEABLE);
	madvise(filled(SIZE), SIZE, 21); // MADV_PAGEOUT

	int file = open(argv[1], O_RDWR | O_CREAT, 0600);
	for (int i = 0; i < 300000; i++)
		write(file, "file", 4);
	char *private = map(PROT_READ | PROT_WRITE, MAP_PRIVATE, file, 2 * SIZE);
	private[PAGE] = 1; // the rest is not loaded, or after the end of the file
	map(PROT_READ, MAP_PRIVATE, file, 2 * SIZE);
	map(PROT_READ | PROT_WRITE, MAP_SHARED, file, 2 * SIZE)[7 * PAGE] = 2;

	int memory = memfd_create("memory", 0);
	for (int i = 0; i < 100000; i++)
		write(memory, "memory", 6);
	map(PROT_READ | PROT_WRITE, MAP_SHARED, memory, SIZE)[1] = 1;
	map(PROT_READ | PROT_WRITE, MAP_PRIVATE, memory, SIZE)[1] = 1;
	map(PROT_READ | PROT_WRITE, MAP_SHARED, -1, SIZE)[3 * PAGE] = 1;
	map(PROT_READ | PROT_WRITE, MAP_PRIVATE, open("/dev/zero", O_RDWR), 4 * SIZE)[PAGE] = 1;
	pkey_mprotect(filled(SIZE), SIZE, PROT_READ, pkey_alloc(0, PKEY_DISABLE_ACCESS));
	pkey_mprotect(filled(SIZE), SIZE, PROT_READ, pkey_alloc(0, PKEY_DISABLE_WRITE));
	mprotect(filled(SIZE), SIZE, PROT_EXEC); // uses a protection key
	char *tlb = map(PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_HUGETLB, -1, 4 * SIZE);
	if (tlb)
		tlb[0] = 1;
	int secret = syscall(SYS_memfd_secret, 0);
	if (secret >= 0 && !ftruncate(secret, SIZE)) {
		char *m = map(PROT_READ | PROT_WRITE, MAP_SHARED, secret, SIZE);
		if (m)
			m[0] = 1;
	}

	// Nobody serves the missing pages.
	int faults = syscall(SYS_userfaultfd, O_CLOEXEC);
	struct uffdio_api api = {.api = UFFD_API};
	char *watched = filled(SIZE);
	madvise(watched + 4 * PAGE, 4 * PAGE, MADV_DONTNEED);
	struct uffdio_register all = {.range = {(unsigned long)watched, SIZE}, .mode = UFFDIO_REGISTER_MODE_MISSING};
	if (faults < 0 || ioctl(faults, UFFDIO_API, &api) || ioctl(faults, UFFDIO_REGISTER, &all))
		perror("userfaultfd");

	FILE *f = fopen("/proc/self/coredump_filter", "w");
	fputs("0x7f", f); // all kinds of mappings; see core(5)
	fclose(f);
	return *(volatile int *)8;
}`
