// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"
)

// maxSkip is the maximum number of bytes that ReadAt skips in a response, instead of sending
// another request.
const maxSkip = 64 << 10

// resumePauses are the maximum pauses before each attempt to continue; the actual pause is at least
// half of it. Their number is the number of attempts without a new byte. Together with the retries
// of a driver they are long enough for a load balancer that moves connections and for a restart of
// the store. They are not longer, because clients can resume a download themselves, and each
// request occupies a slot.
var resumePauses = [...]time.Duration{0, 100 * time.Millisecond, 200 * time.Millisecond, 400 * time.Millisecond,
	800 * time.Millisecond, 1600 * time.Millisecond}

// ObjectReader reads an object. If the connection breaks, it opens the object again at the same
// position. Stores close connections that are idle, as with a slow client, and some end a response
// early without an error. A read fails with ErrChanged if the object was replaced. ObjectReader is
// not safe for concurrent use.
type ObjectReader struct {
	ctx       context.Context
	bucket    Bucket
	key, etag string
	next, end int64
	body      io.ReadCloser // nil after an error
	failures  int           // since the last byte
	err       error         // io.EOF or the final error
}

// NewObjectReader returns a reader for an object from a list. The reader ends when ctx does. The
// caller closes it.
func NewObjectReader(ctx context.Context, b Bucket, obj Object) *ObjectReader {
	return &ObjectReader{ctx: ctx, bucket: b, key: obj.Key, etag: obj.ETag, end: obj.Size}
}

// connect opens the remaining bytes.
func (r *ObjectReader) connect() (err error) {
	r.body, err = r.bucket.Open(r.ctx, r.key, r.etag, r.next, r.end-r.next)
	if err != nil {
		r.body = nil
	}
	return err
}

func (r *ObjectReader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for r.err == nil {
		if n := r.attempt(p); n > 0 {
			return n, nil
		}
	}
	return 0, r.err
}

// attempt reads once. It sets r.err at the end, and after a final error.
func (r *ObjectReader) attempt(p []byte) int {
	if r.next == r.end {
		r.err = io.EOF
		return 0
	}
	n, err := r.read(p)
	r.next += int64(n)
	if n > 0 {
		r.failures = 0
	}
	if err != nil && r.next < r.end {
		r.recover(err)
	}
	return n
}

func (r *ObjectReader) read(p []byte) (int, error) {
	if r.body == nil {
		if err := r.connect(); err != nil {
			return 0, err
		}
	}
	n, err := r.body.Read(p[:min(int64(len(p)), r.end-r.next)])
	if err == io.EOF {
		err = &Error{Op: "read", Key: r.key, Kind: ErrUnavailable,
			Err: fmt.Errorf("the response ends %d bytes too early", r.end-r.next-int64(n))}
	}
	return n, err
}

// recover waits for the next attempt. It sets r.err if the error is not temporary or there are no
// attempts left.
func (r *ObjectReader) recover(err error) {
	_ = r.Close()
	r.body = nil
	if !errors.Is(err, ErrUnavailable) || r.failures == len(resumePauses) {
		r.err = withKey("read", r.key, err)
		return
	}
	pause := resumePauses[r.failures]
	r.failures++
	select {
	case <-time.After(pause/2 + rand.N(pause/2+1)):
	case <-r.ctx.Done():
		r.err = withKey("read", r.key, r.ctx.Err())
	}
}

// ReadAt implements io.ReaderAt. Reads from front to back share one request.
func (r *ObjectReader) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 || offset > r.end {
		return 0, &Error{Op: "read", Key: r.key, Kind: ErrInvalid, Err: fmt.Errorf("offset %d is outside of the object, which has %d bytes", offset, r.end)}
	}
	skip := offset - r.next
	if skip < 0 || skip > maxSkip || r.err != nil {
		_ = r.Close()
		r.next = offset
		r.body = nil
		r.failures = 0
		r.err = nil
	} else if _, err := io.CopyN(io.Discard, r, skip); err != nil {
		return 0, err
	}
	n, err := io.ReadFull(r, p)
	if err == io.ErrUnexpectedEOF {
		err = io.EOF
	}
	return n, err
}

// Close ends the current request.
func (r *ObjectReader) Close() error {
	if r.body == nil {
		return nil
	}
	return r.body.Close()
}

// ReadObject returns the content of an object, but at most its first maxSize bytes. With a
// non-empty etag it returns ErrChanged if the object has another one. If the connection breaks, it
// reads the object again.
func ReadObject(ctx context.Context, b Bucket, key, etag string, maxSize int64) ([]byte, error) {
	return ReadListed(ctx, b, Object{Key: key, ETag: etag}, maxSize)
}

// ReadListed is ReadObject for an object of a list. It allocates the memory for its size at once.
func ReadListed(ctx context.Context, b Bucket, obj Object, maxSize int64) (_ []byte, err error) {
	data := bytes.NewBuffer(make([]byte, 0, max(0, min(obj.Size, maxSize))+bytes.MinRead))
	for range 3 {
		var r io.ReadCloser
		if r, err = b.Open(ctx, obj.Key, obj.ETag, 0, -1); err != nil {
			return nil, err // the driver has repeated the request
		}
		data.Reset()
		_, err = data.ReadFrom(io.LimitReader(r, maxSize))
		_ = r.Close()
		if err == nil {
			return data.Bytes(), nil
		}
		if !errors.Is(err, ErrUnavailable) {
			break
		}
	}
	return nil, withKey("read", obj.Key, err)
}
