// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile_test

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

var must = required.NoError

// Whether the kernel writes zeros for a missing page depends on the kind of the mapping.
func TestHeldCoreHasTheBytesOfTheKernel(t *testing.T) {
	program := stacktest.Compile(t, "mappings.c", mappingsSource)
	hold := kerneltest.HoldCrashes(t)
	for _, local := range []bool{false, true} {
		h := hold(nil, program, t.TempDir()+"/file")
		head, err := h.Core.Seek(0, io.SeekEnd)
		must(t, err)
		core, err := corefile.Open(h.Core, head)
		must(t, err)
		held, err := corefile.OpenHeldCore(h.Core, head, corefile.HeldProcess{
			ProcessMemory: corefile.ProcessMemory{Memory: h.Memory, Pages: h.Pages},
			Local:         func(uint64) bool { return local }, Killed: func() bool { return false },
		})
		must(t, err)
		got := map[int64][]byte{} // by offset
		read := 0
		total := int64(0)
		vvar := vvarAddress(t, h.PID)
		for _, s := range core.Segments() {
			total += s.Size
			for off := s.Offset; off < s.Offset+s.Size; {
				b := make([]byte, 100_000)
				n := held.Read(b, off)
				if s.Start != vvar {
					got[off] = b[:n]
				} else if n == 0 {
					t.Errorf("the data of the vDSO at offset %#x is not read", off)
				}
				read += n
				off += int64(max(n, os.Getpagesize()))
			}
		}
		h.Finish()
		for off, b := range got {
			want := make([]byte, len(b))
			_, err := h.Core.ReadAt(want, off)
			must(t, err)
			if !bytes.Equal(b, want) {
				t.Errorf("%d bytes at offset %#x differ", len(b), off)
			}
		}
		t.Logf("%d of %d bytes are from the memory", read, total)
		if int64(read) < total/2 {
			t.Errorf("only %d of %d bytes are from the memory", read, total)
		}
	}
}

// vvarAddress returns the address of the data of the vDSO, which can differ; see HeldCore.Read.
func vvarAddress(t *testing.T, pid int) uint64 {
	t.Helper()
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	must(t, err)
	var address uint64
	_, err = fmt.Sscanf(string(regexp.MustCompile(`.* \[vvar\]`).Find(maps)), "%x-", &address)
	must(t, err)
	return address
}

// unreadable fails the test when it is read.
type unreadable struct{ t *testing.T }

func (u unreadable) ReadAt(b []byte, off int64) (int, error) {
	u.t.Errorf("read %d bytes at %#x", len(b), off)
	return 0, io.EOF
}

// A process can have terabytes of memory that it has never used.
func TestMissingPagesAreNotRead(t *testing.T) {
	const size = 1 << 20
	b := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{{TID: 7}},
		Mappings: []corefiletest.Mapping{{Start: 0x10000, Size: size, Bytes: make([]byte, size)}},
	})
	held, err := corefile.OpenHeldCore(bytes.NewReader(b), int64(len(b)), corefile.HeldProcess{
		ProcessMemory: corefile.ProcessMemory{Memory: unreadable{t}, Pages: bytes.NewReader(make([]byte, size))},
		Local:         func(uint64) bool { return true }, Killed: func() bool { return false },
	})
	must(t, err)
	if n := held.Read(make([]byte, size), int64(len(b)-size)); n != size {
		t.Errorf("%d bytes", n)
	}
}

// A copied process has no pages of files that the original did not change. Their content is that of
// the file, also while the core is incomplete.
func TestUnchangedPagesOfFilesAreOmitted(t *testing.T) {
	const size, changed = 8192, 1 << 63
	b := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{{TID: 7}},
		Mappings: []corefiletest.Mapping{{Start: 0x10000, Size: size, Bytes: make([]byte, size), Path: "/lib/libjvm.so"}},
	})
	pages := make([]byte, 0x12*8)
	process := corefile.ProcessMemory{Memory: bytes.NewReader(nil), Pages: bytes.NewReader(pages)}
	core, err := corefile.OpenHeld(bytes.NewReader(b[:len(b)-size]), int64(len(b)-size), process)
	must(t, err)
	if err := core.ReadMemory(make([]byte, 8), 0x10ffc); !errors.Is(err, corefile.ErrOmitted) {
		t.Errorf("got %v, want %v", err, corefile.ErrOmitted)
	}
	process.Pages = bytes.NewReader(nil) // the process has ended
	ended, err := corefile.OpenHeld(bytes.NewReader(b[:len(b)-size]), int64(len(b)-size), process)
	must(t, err)
	if err := ended.ReadMemory(make([]byte, 8), 0x10ffc); err == nil || errors.Is(err, corefile.ErrOmitted) {
		t.Errorf("got %v for memory of a process that has ended", err)
	}
	binary.NativeEndian.PutUint64(pages[0x10*8:], changed)
	if err := core.ReadMemory(make([]byte, 8), 0x10ffc); err == nil || errors.Is(err, corefile.ErrOmitted) {
		t.Errorf("got %v for memory with a changed page", err)
	}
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
