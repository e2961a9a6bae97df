// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package modules

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"io/fs"
	"sync"
	"time"

	"example.io/coredump/pkg/storage"
)

// hashTimeout limits Hash, because the upload of the core waits for it.
const hashTimeout = 10 * time.Second

// hashing limits all calls of Hash to one processor, because crashed processes wait for the
// decisions of the node handler. It is not held during reads, which can hang.
var hashing sync.Mutex

// Content is an open file. It is implemented by os.File.
type Content interface {
	io.ReaderAt
	Stat() (fs.FileInfo, error)
}

// Hash returns the SHA-256 of each file in hex. It reads them in their order, and returns after
// hashTimeout even if a read hangs. The result is "" for the remaining files, and for those that
// are unreadable, too large to store, or were modified after the time matched.
func Hash(ctx context.Context, files []Content, matched time.Time) []string {
	ctx, cancel := context.WithTimeout(ctx, hashTimeout)
	defer cancel()
	results := make(chan string, len(files))
	go func() {
		for _, f := range files {
			results <- hashFile(ctx, f, matched)
		}
	}()
	sums := make([]string, len(files))
	for i := range sums {
		select {
		case sums[i] = <-results:
		case <-ctx.Done():
			return sums
		}
	}
	return sums
}

// hashFile returns one result of Hash.
func hashFile(ctx context.Context, f Content, matched time.Time) string {
	st, err := f.Stat()
	if err != nil || st.Size() > storage.MaxModuleSize {
		return ""
	}
	sum := sha256.New()
	buffer := make([]byte, 64<<10)
	for offset := int64(0); offset < st.Size(); offset += int64(len(buffer)) {
		if ctx.Err() != nil {
			return ""
		}
		piece := buffer[:min(int64(len(buffer)), st.Size()-offset)]
		if _, err := f.ReadAt(piece, offset); err != nil {
			return ""
		}
		hashing.Lock()
		sum.Write(piece)
		hashing.Unlock()
	}
	if !unmodified(f, matched) {
		return ""
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// unmodified reports whether a file was not written since a time. It accepts a modification time in
// the future, which comes from the machine that built the image.
func unmodified(f Content, since time.Time) bool {
	st, err := f.Stat()
	if err != nil {
		return false
	}
	return st.ModTime().Before(since) || st.ModTime().After(time.Now())
}
