// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package sparse

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// Reader reads a file that does not change. If Read begins in a hole, it returns zeros without
// reading them, because the kernel would allocate and clear memory for each of their pages. Half
// of a core can consist of holes.
type Reader struct {
	file   *os.File
	size   int64
	holes  bool  // holes can be found
	offset int64 // of the next Read
}

// NewReader returns a Reader for a file with the given size in bytes. It changes the offset of the
// file.
func NewReader(f *os.File, size int64) *Reader {
	return &Reader{file: f, size: size, holes: knowsHoles(f)}
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (n int, err error) {
	if r.offset >= r.size {
		return 0, io.EOF
	}
	data := r.offset
	if r.holes {
		if data, err = r.file.Seek(r.offset, unix.SEEK_DATA); errors.Is(err, unix.ENXIO) {
			data = r.size // there is no more data
		} else if err != nil {
			return 0, err
		}
	}
	if data == r.offset {
		n, err = r.file.ReadAt(p[:min(int64(len(p)), r.size-r.offset)], r.offset)
		r.offset += int64(n)
		return n, err
	}
	n = int(min(int64(len(p)), min(data, r.size)-r.offset))
	clear(p[:n])
	r.offset += int64(n)
	return n, nil
}

// knowsHoles reports whether the file system reliably finds the holes of a file that has just been
// written. Others, such as versions of ZFS, can take new data for a hole
// (https://github.com/openzfs/zfs/issues/15526).
func knowsHoles(f *os.File) bool {
	var fs unix.Statfs_t
	err := unix.Fstatfs(int(f.Fd()), &fs)
	return err == nil && (fs.Type == unix.EXT4_SUPER_MAGIC || fs.Type == unix.XFS_SUPER_MAGIC)
}

// DataSize returns the size of a synced file without its holes, in bytes. It changes the offset of
// the file.
func DataSize(f *os.File) (size int64, err error) {
	for end := int64(0); ; {
		start, err := f.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return size, nil
		} else if err != nil {
			return 0, err
		}
		if end, err = f.Seek(start, unix.SEEK_HOLE); err != nil {
			return 0, err
		}
		size += end - start
	}
}
