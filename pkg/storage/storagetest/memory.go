// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storagetest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"example.io/coredump/pkg/storage"
)

// memoryPage is the number of objects that a request for a list returns, as in most stores.
const memoryPage = 1000

// Memory is a bucket in memory, for tests with many objects or requests, or with old objects. The
// zero value is empty.
type Memory struct {
	// Unfinished contains the unfinished uploads. Put adds none.
	Unfinished []storage.Upload
	// Checksums lets Put return a checksum, as most stores do.
	Checksums bool

	mu      sync.Mutex
	keys    []string // sorted
	objects map[string]memoryObject
	puts    int
}

type memoryObject struct {
	storage.Object
	data []byte
}

// SetTime sets the time of the last write of an object.
func (m *Memory) SetTime(key string, t time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	o := m.objects[key]
	o.LastModified = t
	m.objects[key] = o
}

// Content returns the data of all objects.
func (m *Memory) Content() map[string]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	content := map[string]string{}
	for key, o := range m.objects {
		content[key] = string(o.data)
	}
	return content
}

func (m *Memory) begin(ctx context.Context, op, key string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if op == "list" || op == "ping" {
		return nil
	}
	if err := storage.CheckKey(key); err != nil {
		return &storage.Error{Op: op, Key: key, Kind: storage.ErrInvalid, Err: errors.New("not allowed")}
	}
	return nil
}

// Put implements storage.Bucket.
func (m *Memory) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
	if err := m.begin(ctx, "put", key); err != nil {
		return storage.Object{}, err
	}
	data, err := io.ReadAll(r)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return storage.Object{}, &storage.Error{Op: "put", Key: key, Err: err}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	i, exists := slices.BinarySearch(m.keys, key)
	if exists && opts.IfAbsent {
		return storage.Object{}, &storage.Error{Op: "put", Key: key, Kind: storage.ErrExists}
	}
	if !exists {
		m.keys = slices.Insert(m.keys, i, key)
	}
	if m.objects == nil {
		m.objects = map[string]memoryObject{}
	}
	m.puts++
	o := storage.Object{Key: key, Size: int64(len(data)), ETag: fmt.Sprint(m.puts), LastModified: time.Now()}
	m.objects[key] = memoryObject{o, data}
	if m.Checksums {
		sum := crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))
		o.Checksum = "crc32c:" + base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, sum))
	}
	return o, nil
}

// Open implements storage.Bucket.
func (m *Memory) Open(ctx context.Context, key, etag string, offset, length int64) (io.ReadCloser, error) {
	o, err := m.get(ctx, "open", key)
	size := int64(len(o.data))
	switch {
	case err != nil:
		return nil, err
	case etag != "" && etag != o.ETag:
		return nil, &storage.Error{Op: "open", Key: key, Kind: storage.ErrChanged}
	case offset < 0 || offset > size:
		return nil, &storage.Error{Op: "open", Key: key, Kind: storage.ErrInvalid, Err: errors.New("range")}
	}
	if length < 0 || length > size-offset {
		length = size - offset
	}
	return io.NopCloser(bytes.NewReader(o.data[offset : offset+length])), nil
}

// Stat implements storage.Bucket.
func (m *Memory) Stat(ctx context.Context, key string) (storage.Object, error) {
	o, err := m.get(ctx, "stat", key)
	return o.Object, err
}

func (m *Memory) get(ctx context.Context, op, key string) (memoryObject, error) {
	if err := m.begin(ctx, op, key); err != nil {
		return memoryObject{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	o, ok := m.objects[key]
	if !ok {
		return o, &storage.Error{Op: op, Key: key, Kind: storage.ErrNotFound}
	}
	return o, nil
}

// List implements storage.Bucket.
func (m *Memory) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		for more := true; more; {
			if err := m.begin(ctx, "list", prefix); err != nil {
				yield(storage.Object{}, err)
				return
			}
			var page []storage.Object
			page, more = m.Page(prefix, after, memoryPage)
			for _, o := range page {
				if !yield(o, nil) {
					return
				}
				after = o.Key
			}
		}
	}
}

// Page returns the first objects of List, and whether more follow.
func (m *Memory) Page(prefix, after string, most int) (page []storage.Object, more bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	i, found := slices.BinarySearch(m.keys, max(prefix, after))
	if found && m.keys[i] == after {
		i++
	}
	for ; i < len(m.keys) && strings.HasPrefix(m.keys[i], prefix); i++ {
		if len(page) == most {
			return page, true
		}
		page = append(page, m.objects[m.keys[i]].Object)
	}
	return page, false
}

// ListDirs implements storage.Bucket.
func (m *Memory) ListDirs(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		last := ""
		if after != "" {
			last = prefix + after + "/"
		}
		for o, err := range m.List(ctx, prefix, "") {
			dir, _, ok := strings.Cut(strings.TrimPrefix(o.Key, prefix), "/")
			if err == nil && (!ok || prefix+dir+"/" <= last) {
				continue
			}
			if !yield(dir, err) {
				return
			}
			last = prefix + dir + "/"
		}
	}
}

// Delete implements storage.Bucket.
func (m *Memory) Delete(ctx context.Context, keys ...string) (failed []string, err error) {
	for _, key := range keys {
		if e := m.begin(ctx, "delete", key); e != nil {
			failed = append(failed, key)
			err = cmp.Or(err, e)
			continue
		}
		m.mu.Lock()
		if i, ok := slices.BinarySearch(m.keys, key); ok {
			m.keys = slices.Delete(m.keys, i, i+1)
			delete(m.objects, key)
		}
		m.mu.Unlock()
	}
	return failed, err
}

// Uploads implements storage.Bucket.
func (m *Memory) Uploads(ctx context.Context) iter.Seq2[storage.Upload, error] {
	return func(yield func(storage.Upload, error) bool) {
		if err := ctx.Err(); err != nil {
			yield(storage.Upload{}, err)
			return
		}
		for _, u := range m.Unfinished {
			if !yield(u, nil) {
				return
			}
		}
	}
}

// AbortUpload implements storage.Bucket.
func (m *Memory) AbortUpload(ctx context.Context, u storage.Upload) error {
	err := m.begin(ctx, "abort", u.Key)
	if err == nil {
		m.Unfinished = slices.DeleteFunc(slices.Clone(m.Unfinished), func(other storage.Upload) bool { return other == u })
	}
	return err
}

// Ping implements storage.Bucket.
func (m *Memory) Ping(ctx context.Context) error { return m.begin(ctx, "ping", "") }

// ServerTime implements storage.Bucket.
func (m *Memory) ServerTime(ctx context.Context) (time.Time, error) { return time.Now(), ctx.Err() }
