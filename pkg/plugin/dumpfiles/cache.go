// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/util/atomicfile"
)

const (
	// maxCacheAge counts from the download, because a node can replace the file of a build ID.
	maxCacheAge = 7 * 24 * time.Hour
	// maxCacheBytes is the maximum size of all files after trim.
	maxCacheBytes = 2 << 30
)

// entryName matches the directory of a key. The cache can be a link to a directory with other data.
var entryName = regexp.MustCompile(`^[0-9a-f]{64}$`)

// programCache keeps downloaded executables and libraries for later commands:
//
//	<dir>/<SHA-256 of the cacheKey>/<SHA-256 of the file>
//
// Goroutines and processes share it without locks: a file appears atomically, and each command
// verifies and uses its own link or copy. Its own errors are ignored: they only cause a download.
type programCache struct {
	dir string // "" turns the cache off
	// restored is the size in bytes of the files that get has linked or copied. It has a limit,
	// because a core can name one large file thousands of times.
	restored atomic.Int64
}

// cacheKey identifies a file. Any pod can forge a file with a build ID, so that ID is valid only
// in one namespace of one cluster. Another image can have the same build with more symbols.
type cacheKey struct{ server, namespaceUID, imageID, buildID, digest string }

// cachedFile is a file in the cache, which can be incomplete or damaged.
type cachedFile struct {
	fs.FileInfo
	path string
}

func (f cachedFile) expired() bool { return time.Since(f.ModTime()).Abs() > maxCacheAge }

// entry returns the directory of a key. It returns false if the key has no namespace, or if the
// cache cannot be created as a directory that only the user can access.
func (c *programCache) entry(key cacheKey) (string, bool) {
	if c.dir == "" || key.namespaceUID == "" || os.MkdirAll(c.dir, 0o700) != nil || os.Chmod(c.dir, 0o700) != nil {
		return "", false
	}
	return filepath.Join(c.dir, fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", key)))), true
}

// get creates the file of a key at a new path, and reports whether it has done so. It returns an
// error only if there is no space at that path. The cache then keeps the file.
func (c *programCache) get(key cacheKey, path string) (bool, error) {
	dir, ok := c.entry(key)
	if !ok {
		return false, nil
	}
	for _, f := range cachedFiles(dir) {
		unfinished := strings.HasPrefix(f.Name(), atomicfile.Prefix)
		if unfinished || c.restored.Add(f.Size()) > maxCacheBytes {
			continue
		}
		if !f.expired() {
			switch err := linkOrCopy(f.path, path); {
			case cli.LacksSpace(err):
				return false, err
			case err == nil && digestOf(path) == f.Name():
				return true, nil
			}
		}
		_ = os.Remove(path)
		_ = os.Remove(f.path)
	}
	return false, nil
}

// put adds the file at a path. The caller has checked that it has the ID of the key.
func (c *programCache) put(key cacheKey, path string) {
	if info, err := os.Stat(path); err != nil || info.Size() > maxCacheBytes {
		return
	}
	if dir, ok := c.entry(key); ok && os.MkdirAll(dir, 0o700) == nil {
		_ = linkOrCopy(path, filepath.Join(dir, digestOf(path)))
	}
}

// trim keeps the newest files that fit into maxCacheBytes and have not expired.
func (c *programCache) trim() {
	entries, _ := os.ReadDir(c.dir)
	var files []cachedFile
	for _, e := range entries {
		if e.IsDir() && entryName.MatchString(e.Name()) {
			files = append(files, cachedFiles(filepath.Join(c.dir, e.Name()))...)
		}
	}
	slices.SortFunc(files, func(a, b cachedFile) int { return b.ModTime().Compare(a.ModTime()) })
	free := int64(maxCacheBytes)
	for _, f := range files {
		if !f.expired() && f.Size() <= free {
			free -= f.Size()
			continue
		}
		_ = os.Remove(f.path)
		_ = os.Remove(filepath.Dir(f.path)) // if it is empty
	}
}

// cachedFiles returns the regular files in the directory of a key.
func cachedFiles(dir string) (files []cachedFile) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			files = append(files, cachedFile{info, filepath.Join(dir, e.Name())})
		}
	}
	return files
}

// linkOrCopy atomically creates the file to, with the content of the file from.
func linkOrCopy(from, to string) error {
	if err := os.Link(from, to); err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	defer f.Close()
	return atomicfile.WriteUnsynced(to, f, 0o600)
}
