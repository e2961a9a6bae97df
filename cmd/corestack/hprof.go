// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/stacktrace/hprof"
)

const (
	// searchTime limits the search in a heap dump. The node handler kills corestack after three
	// minutes, and needs the result before.
	searchTime = 170 * time.Second
	// searchCPU replaces maxCPU. The garbage collector has threads of its own.
	searchCPU = 240
	// searchMemory replaces softMemory.
	searchMemory = 64 << 20
	// window is the unit in which a heap dump enters and leaves the page cache, in bytes.
	window = 4 << 20
	// smallDump is the size in bytes up to which a heap dump stays in the page cache.
	smallDump = 64 << 20
)

// searchHeapDump writes the holders in the heap dump that is the first descriptor.
func searchHeapDump() error {
	if err := restrict(searchCPU, "fadvise64"); err != nil {
		return err
	}
	debug.SetMemoryLimit(searchMemory)
	ctx, cancel := context.WithTimeout(context.Background(), searchTime)
	defer cancel()
	file := os.NewFile(firstDescriptor, "heap dump")
	st, err := file.Stat()
	if err != nil {
		return err
	}
	result, err := hprof.Search(ctx, newUncachedFile(file, st.Size()), st.Size())
	if err != nil {
		return fmt.Errorf("search heap dump: %w", err)
	}
	return json.NewEncoder(os.Stdout).Encode(result)
}

// uncachedFile reads a large file forward or backward, and keeps only the windows around the last
// read in the page cache. The cache counts toward the memory of the node handler, and would
// displace the files of other programs. The kernel itself reads ahead only forward.
type uncachedFile struct {
	file    *os.File
	size    int64
	current int64 // the number of the window
}

func newUncachedFile(file *os.File, size int64) *uncachedFile {
	f := &uncachedFile{file: file, size: size, current: -1}
	f.advise(0, 0, unix.FADV_RANDOM)
	return f
}

func (f *uncachedFile) ReadAt(b []byte, offset int64) (int, error) {
	if next := offset / window; next != f.current {
		for w := f.current - 1; w <= f.current+1; w++ {
			if w < next-1 || w > next+1 {
				f.advise(w*window, window, unix.FADV_DONTNEED)
			}
		}
		// The kernel limits the size of each request.
		const request = 128 << 10
		for at := max(next-1, 0) * window; at < (next+2)*window; at += request {
			if w := at / window; w < f.current-1 || w > f.current+1 || f.current < 0 {
				f.advise(at, request, unix.FADV_WILLNEED)
			}
		}
		f.current = next
	}
	return f.file.ReadAt(b, offset)
}

func (f *uncachedFile) advise(offset, size int64, advice int) {
	if f.size > smallDump && offset >= 0 {
		_ = unix.Fadvise(int(f.file.Fd()), offset, size, advice) // only the speed depends on it
	}
}
