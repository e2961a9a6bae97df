// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"fmt"
	"os"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

const (
	// smallCore is the number of bytes without holes up to which a core stays in the page cache.
	smallCore = 64 << 20
	// A piece is the unit that is written to the disk and dropped. It has about pieceSize bytes
	// without holes. It ends at a multiple of pieceAlignment, because the cache has pages of up to
	// that size, and keeps those that are only partly in a range.
	pieceSize, pieceAlignment = 16 << 20, 2 << 20
	// piecesInFlight limits the pieces that the disk is writing. More of them would delay other
	// requests, such as those for the journal, which a write to the cache can need.
	piecesInFlight = 4
	// maxWaitingPieces limits the pieces that wait for the disk. Further ones are merged.
	maxWaitingPieces = 4096
)

// uncheckedFile is empty. It exists while a WriteBehind can hold an error of the disk that the
// outcome lacks. The kernel reports such an error to the files that are open. After one of them has
// received it, fsync(2) succeeds for files that are opened later, such as that of Recover.
const uncheckedFile = "unchecked"

// WriteBehind writes a growing core to the disk in the background, and drops what is written from
// the page cache. The following writes use these pages again. That leaves the files of other
// programs in the cache, and is much faster if a hypervisor has taken the free memory back.
//
// Its methods never wait for the disk, so the cache grows as usual if the disk is slow. It drops
// only pages that the disk has accepted. Only one goroutine may call its methods.
type WriteBehind struct {
	entry *Entry
	name  string
	// start is the offset of the first piece. written is from the Advance that ended the last one.
	start, written int64
	// ends contains the end of each piece. It is nil while the core is small.
	ends    chan int64
	stopped atomic.Bool
	// result receives the error of the disk, or nil, when the background work has ended.
	result chan error
}

// WriteBehind returns the WriteBehind for the file with the core. The bytes before the offset start
// stay in the cache. Call it at most once. Finish records its errors in the outcome.
func (w *Writer) WriteBehind(name string, start int64) *WriteBehind {
	w.behind = &WriteBehind{entry: w.Entry, name: name, start: alignPiece(start + pieceAlignment - 1)}
	return w.behind
}

func alignPiece(offset int64) int64 { return offset - offset%pieceAlignment }

// Advance reports that the first size bytes of the file are written, of which written bytes are no
// holes. It does nothing if b is nil or stopped.
func (b *WriteBehind) Advance(size, written int64) {
	if b == nil || b.stopped.Load() || written-b.written < pieceSize {
		return
	}
	if b.ends == nil {
		b.ends = make(chan int64, maxWaitingPieces)
	}
	select {
	case b.ends <- alignPiece(size):
		b.written = written
	default:
	}
	if b.result == nil && written > smallCore {
		b.result = make(chan error, 1)
		go func() { b.result <- b.run() }()
	}
}

// Stop lets the background work end after its current system call. The rest of the core stays in
// the cache for the upload. It does nothing if b is nil or stopped.
func (b *WriteBehind) Stop() {
	if b != nil && !b.stopped.Swap(true) && b.ends != nil {
		close(b.ends)
	}
}

// wait stops b, blocks until it has ended, and returns the error of the disk. b can be nil.
func (b *WriteBehind) wait() error {
	if b.Stop(); b == nil || b.result == nil {
		return nil
	}
	return <-b.result
}

// run returns only errors of the disk. If it cannot begin, the core stays in the cache.
func (b *WriteBehind) run() error {
	f, err := b.entry.Open(b.name)
	if err != nil {
		return nil
	}
	defer f.Close()
	if syncRange(f, 0, 0, 0) != nil { // without flags, it only shows whether the call is available
		return nil
	}
	if b.entry.WriteFile(uncheckedFile, nil) != nil {
		return nil
	}
	if err := b.writePieces(f); err != nil {
		return fmt.Errorf("sync_file_range: %w", err)
	}
	_ = b.entry.root.Remove(uncheckedFile) // only Recover reads it
	return nil
}

// writePieces writes and drops the pieces until Stop or an error. Errors of the pieces for which it
// has not waited remain for the next fsync.
func (b *WriteBehind) writePieces(f *os.File) error {
	const complete = unix.SYNC_FILE_RANGE_WAIT_BEFORE | unix.SYNC_FILE_RANGE_WRITE | unix.SYNC_FILE_RANGE_WAIT_AFTER
	type piece struct{ offset, size int64 }
	inFlight := make(chan piece, piecesInFlight)
	offset := b.start
	for end := range b.ends {
		if b.stopped.Load() {
			break
		}
		if end <= offset {
			continue
		}
		if err := syncRange(f, offset, end-offset, unix.SYNC_FILE_RANGE_WRITE); err != nil {
			return err
		}
		inFlight <- piece{offset, end - offset}
		offset = end
		if len(inFlight) < piecesInFlight {
			continue
		}
		oldest := <-inFlight
		if err := syncRange(f, oldest.offset, oldest.size, complete); err != nil {
			return err
		}
		drop(f, oldest.offset, oldest.size)
	}
	return nil
}

// syncRange calls sync_file_range(2). Tests replace it.
var syncRange = func(f *os.File, offset, size int64, flags int) error {
	return unix.SyncFileRange(int(f.Fd()), offset, size, flags)
}
