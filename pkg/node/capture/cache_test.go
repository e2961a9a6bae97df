// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"bytes"
	"io"
	"os"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

// cached returns the number of bytes at the beginning of a file that are in the page cache.
func cached(t *testing.T, f *os.File, size int) (n int) {
	t.Helper()
	memory, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ, unix.MAP_SHARED)
	must(t, err)
	pages := make([]byte, size/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&memory[0])), uintptr(size), uintptr(unsafe.Pointer(&pages[0])))
	if errno != 0 {
		t.Fatalf("mincore: %v", errno)
	}
	must(t, unix.Munmap(memory))
	return bytes.Count(pages, []byte{1}) * os.Getpagesize()
}

func TestOnlyLargeCoresLeaveThePageCache(t *testing.T) {
	required.NotQuick(t, "writes 160 MiB to the disk")
	var fs unix.Statfs_t
	must(t, unix.Statfs(os.TempDir(), &fs))
	if fs.Type != unix.EXT4_SUPER_MAGIC && fs.Type != unix.XFS_SUPER_MAGIC {
		required.Missing(t, "the temporary directory is neither on ext4 nor on XFS")
	}
	const head, beginning, small, large = 4096, 32 << 20, 60 << 20, 100 << 20
	for _, size := range []int{small, large} {
		s, w := newSession(t)
		want := corefiletest.Core(size, 1)
		outcome := make(chan spool.Outcome, 1)
		go func() { outcome <- s.copyCore(t.Context(), keep) }()
		_, err := w.Write(want[:size-1])
		must(t, err)
		f, err := s.Entry.OpenCore()
		must(t, err)
		defer f.Close()
		for deadline := time.Now().Add(time.Minute); size == large && cached(t, f, beginning) > beginning/2; {
			if <-time.After(10 * time.Millisecond); time.Now().After(deadline) {
				t.Fatal("the beginning of a large core stays in the cache during its capture, want it dropped")
			}
		}
		if cached(t, f, head) == 0 {
			t.Error("the head is not in the cache, want it there for the stack traces")
		}
		<-send(w, bytes.NewReader(want[size-1:]))
		must(t, s.Entry.Finish(<-outcome))
		if got := cached(t, f, size); size == small && got < size/2 {
			t.Errorf("%d bytes of a small core are in the cache after its capture, want all", got)
		}
		got, err := io.ReadAll(spool.NewCoreReader(f, int64(size)))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("read %d bytes with error %v, want the same %d bytes that were captured", len(got), err, size)
		}
		if got := cached(t, f, size); (got > size/2) != (size == small) {
			t.Errorf("%d of %d bytes are in the cache after the upload, want that only a small core stays there", got, size)
		}
	}
}
