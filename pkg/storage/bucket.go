// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package storage stores crashes and core dumps in a bucket. It defines the keys of all objects,
// their content, and the order in which they are written. docs/reference/retention.md has a table
// of the keys.
//
//   - Dumps contains the core dumps: Key, the record (record.go), and the body with the core
//     (body.go). Commit writes a dump.
//   - Crashes contains the records of all crashes, also of those without a dump: CrashKey,
//     crashrecord.go.
//   - Modules contains the executables and libraries of crashed processes: Module. Documents and
//     logs call them programs.
//
// This package uses "record" for both JSON objects. Documents call that of a dump its description.
//
// Bucket is the interface of the drivers, which package drivers lists. This package does not depend
// on the API server or on a driver.
//
// Names that are not valid in Kubernetes are rejected, not escaped, so no name can change the path
// of a key. The ID of a dump contains the name of its node, so only one node writes a key. It reads
// the record first, to find out whether an earlier upload was complete.
//
// All dumps of a namespace share its modules, which are often larger than a dump. Namespaces do not
// share them: a tenant controls its files and their build IDs, and could forge a library of others.
package storage

import (
	"context"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"example.io/coredump/pkg/util/safetext"
)

// Bucket is a flat set of objects with keys. Reads and lists see all completed writes (strong
// consistency, as Amazon S3 has had since December 2020). Implementations are safe for concurrent
// use.
//
// Keys are relative to the prefix that the bucket was opened with, use "/" between components, and
// sort by their bytes. CheckKey defines the valid keys.
//
// Errors wrap one of ErrNotFound, ErrExists, ErrChanged, ErrCorrupt, ErrDenied, ErrCredentials,
// ErrArchived, ErrUnavailable and ErrInvalid (see errors.go), and contain the operation and the
// key. If the context has ended or a reader has failed, they wrap only that cause.
//
// A driver can also implement Presigner. The comment of package drivers describes how to add a
// driver.
type Bucket interface {
	// Put stores the data of r under key. The write is atomic: readers see the previous object or
	// the complete new one. If Put returns nil, the store has accepted the data with its size and
	// checksum, and each checksum that it returned matches. Some S3 stores return none, as with md5
	// and KMS. Put then relies on the store to verify the checksum of each request.
	//
	// Memory depends on the configuration of the driver, not on the length of r. One goroutine at a
	// time reads r, and Put does not close it.
	//
	// If r fails, Put returns that error, the key is unchanged, and nothing remains, not even an
	// unfinished upload, unless the process or the store stops before the upload is removed. After
	// other errors the key is unchanged too, unless the response to the last request was lost or
	// wrong. Read the object to be certain.
	Put(ctx context.Context, key string, r io.Reader, opts PutOptions) (Object, error)

	// Open returns length bytes of the object from offset on, or all remaining bytes if length is
	// negative. It cuts a range that ends after the object, and returns ErrInvalid for one that
	// begins after it. With a non-empty etag it returns ErrChanged if the object has another one.
	// The caller closes the reader, which also ends when ctx does. A reader that returns fewer
	// bytes than requested ends with an error, never with io.EOF.
	Open(ctx context.Context, key, etag string, offset, length int64) (io.ReadCloser, error)

	// Stat returns the description of the object.
	Stat(ctx context.Context, key string) (Object, error)

	// List yields the objects with the prefix that sort after the key after, in the order of their
	// keys. If after is empty, it starts at the beginning. It requests pages when they are needed.
	// The list ends at the first error, which can come from the context.
	List(ctx context.Context, prefix, after string) iter.Seq2[Object, error]

	// ListDirs yields the distinct next components, up to the next "/", of the keys below prefix,
	// after the component after. It does not list their contents. prefix is empty or ends with "/".
	// The keys determine the order: "a-b" comes before "a", because "a-b/" sorts before "a/".
	ListDirs(ctx context.Context, prefix, after string) iter.Seq2[string, error]

	// Delete removes the objects. It ignores keys that do not exist. If an object cannot be
	// removed, it tries again after a temporary error, and removes the others. It returns the keys
	// that it did not remove, including those that it did not try, and the first error.
	Delete(ctx context.Context, keys ...string) (failed []string, err error)

	// Uploads yields the unfinished uploads. It yields none if the store removes them itself, and
	// does not list them or does not allow AbortUpload.
	Uploads(ctx context.Context) iter.Seq2[Upload, error]

	// AbortUpload removes an unfinished upload. It ignores an upload that does not exist.
	AbortUpload(ctx context.Context, u Upload) error

	// Ping checks whether the store responds and allows lists, with a minimal request. ErrDenied
	// means that the store is available, but lists are not allowed. This is normal for write-only
	// credentials. ErrCredentials, which wraps ErrDenied, means that all requests will fail.
	Ping(ctx context.Context) error

	// ServerTime returns the time of the clock that dates the objects, with a resolution of one
	// second or better. It can differ from the local time.
	ServerTime(ctx context.Context) (time.Time, error)
}

// PutOptions are the options of Bucket.Put.
type PutOptions struct {
	// IfAbsent makes Put return ErrExists if the key exists. If there are several writers at the
	// same time, exactly one succeeds, except in S3 stores without conditional writes. Also set
	// MaxSize: some stores check this only for data in one request, so a driver can hold that much
	// in memory.
	IfAbsent bool
	// MaxSize is an upper bound of the length in bytes, or 0 if it is unknown. Drivers derive the
	// size of the parts from it. Without it, Put fails if the store does not accept as many parts
	// as the data needs.
	MaxSize int64
	// ContentType is the media type, for users who open the bucket in a browser.
	ContentType string
}

// Object describes an object in a bucket.
type Object struct {
	// Key is relative to the bucket's prefix.
	Key string
	// Size in bytes.
	Size int64
	// ETag is an opaque string that changes when the object changes.
	ETag string
	// LastModified is the time of the write by the clock of the store. It is the same in Stat and
	// List, and can be zero in the result of Put.
	LastModified time.Time
	// Checksum is the checksum that the store computed, as <algorithm>:<value>. Only Put and Stat
	// return it, and only if the store supports it.
	Checksum string
}

// Upload is an unfinished upload.
type Upload struct {
	Key string
	// ID identifies the upload in the driver.
	ID string
	// Initiated is the time of the start or of the last write, by the clock of the store.
	Initiated time.Time
}

const (
	// MaxKeySize is the length in bytes that S3 allows a key, with the bucket's prefix.
	MaxKeySize = 1024
	// MaxPrefixSize is the maximum length in bytes of the prefix of a bucket. The longest key of
	// the layout needs less than half of MaxKeySize.
	MaxPrefixSize = 512
	// maxComponent is NAME_MAX, the maximum length in bytes of a file name.
	maxComponent = 255
)

// CheckKey returns ErrInvalid for a key that a driver could not store, or that has a special
// meaning in a file system. These are keys with an empty component, "." or "..", a component of
// more than 255 bytes, or bytes other than printable ASCII.
func CheckKey(key string) error {
	if len(key) > MaxKeySize {
		return fmt.Errorf("%w key of %d bytes: at most %d are allowed", ErrInvalid, len(key), MaxKeySize)
	}
	for component := range strings.SplitSeq(key, "/") {
		if component == "" || component == "." || component == ".." || len(component) > maxComponent {
			return fmt.Errorf(`%w key %.80q: components must be of 1 to %d bytes and neither "." nor ".."`,
				ErrInvalid, key, maxComponent)
		}
	}
	if !safetext.IsPrintable(key) {
		return fmt.Errorf("%w key %.80q: must be printable ASCII", ErrInvalid, key)
	}
	return nil
}

// WithBucket returns a copy of d that sends its requests to b, which must be a view of the same
// objects. The copy shares the caches of d.
func (d *Dumps) WithBucket(b Bucket) *Dumps {
	other := *d
	other.records = new(*d.records)
	other.bucket = b
	return &other
}

// WithBucket returns a copy of c that sends its requests to b; see Dumps.WithBucket.
func (c *Crashes) WithBucket(b Bucket) *Crashes {
	other := *c
	other.records = new(*c.records)
	other.bucket = b
	other.dumps = c.dumps.WithBucket(b)
	return &other
}

// NodePrefix is the prefix of the objects of the node handler that do not belong to a dump. No
// namespace can have this name.
const NodePrefix = "_node/"
