// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"io"
)

// hashSize is the size of a hash in bytes. Each hash covers hashed bytes, the smallest page size.
const hashSize, hashed = 8, 4096

// update writes the pages of b whose hash differs from that of the page in the file.
func (im *image) update(b []byte, at int64) error {
	hashes := make([]byte, len(b)/hashed*hashSize)
	hashesAt := at / hashed * hashSize
	if _, err := im.hashes.ReadAt(hashes, hashesAt); err != nil && err != io.EOF {
		return err
	}
	changed := func(off int) bool {
		hash := hashes[off/hashed*hashSize:]
		old := binary.NativeEndian.Uint64(hash)
		now := im.hash((*[hashed]byte)(b[off:]))
		binary.NativeEndian.PutUint64(hash, now)
		return now != old
	}
	written := false
	for off := 0; off < len(b); off += hashed {
		from := off
		for off < len(b) && changed(off) {
			off += hashed
		}
		if off > from {
			if _, err := im.file.WriteAt(b[from:off], at+int64(from)); err != nil {
				return err
			}
			written = true
		}
	}
	if !written {
		return nil
	}
	im.changes.Add(1)
	_, err := im.hashes.WriteAt(hashes, hashesAt)
	return err
}

func (im *image) hash(page *[hashed]byte) uint64 {
	if bytes.Equal(page[:], zeroBlock[:hashed]) {
		return 0
	}
	return maphash.Comparable(im.seed, *page) // faster than maphash.Bytes
}
