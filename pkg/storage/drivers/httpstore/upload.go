// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package httpstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"example.io/coredump/pkg/storage"
)

// grace is the time that current parts have to complete after the context of the caller has ended.
const grace = 2 * time.Second

// Uploader splits the data of uploads into parts. An upload needs PartSize × (Concurrency + 1)
// bytes of memory. If it has more than MaxParts parts of this size, it uses larger ones, and needs
// memory for at least two of them. Uploader is safe for concurrent use.
type Uploader struct {
	// PartSize is the size of the parts in bytes. The last part can be smaller.
	PartSize int64
	// MaxPartSize and MaxParts are the limits of the store.
	MaxPartSize int64
	MaxParts    int
	// Concurrency is the number of parts that an upload sends at the same time.
	Concurrency int
	// RetryTimeout is the time after the first failure for which Repeat repeats a request, and
	// FirstPause the pause after that failure. Temporary reports whether a request that failed with
	// the error can succeed later.
	RetryTimeout, FirstPause time.Duration
	Temporary                func(error) bool
}

// Upload is the data of one upload.
type Upload struct {
	// First is the data of the first part.
	First []byte
	// More reports whether there may be more parts.
	More bool

	uploader    *Uploader
	src         *storage.SourceReader
	size        int64
	concurrency int
	// unused contains the buffers of parts that have been sent. A sync.Pool would keep further ones
	// for each processor.
	unused chan []byte
}

// Start reads the first part from r. With IfAbsent, that part has all data up to MaxSize, because
// Ceph 18 ignores the condition of an upload in parts.
func (u *Uploader) Start(ctx context.Context, r io.Reader, opts storage.PutOptions) (*Upload, error) {
	size, concurrency := u.parts(opts.MaxSize)
	if opts.IfAbsent {
		size = max(size, opts.MaxSize+1) // a full part could be followed by more
	}
	if size > u.MaxPartSize {
		return nil, u.errTooLong()
	}
	up := &Upload{uploader: u, src: &storage.SourceReader{Context: ctx, Reader: r}, size: size, concurrency: concurrency}
	up.unused = make(chan []byte, concurrency+1)
	var err error
	up.First, up.More, err = up.readFirst(opts.MaxSize)
	return up, err
}

// parts returns the size of the parts for an upload of maxSize bytes, and the number of parts to
// send at the same time. With larger parts the number decreases, so that memory stays below
// (Concurrency + 1) × PartSize as long as two parts fit into it.
func (u *Uploader) parts(maxSize int64) (size int64, concurrency int) {
	const mib = 1 << 20
	size = max(u.PartSize, (maxSize/int64(u.MaxParts)+mib)/mib*mib)
	budget := int64(u.Concurrency+1) * u.PartSize
	return size, min(u.Concurrency, max(1, int(budget/size)-1))
}

// readFirst reads the data of the first part. It reports whether there may be more.
func (up *Upload) readFirst(maxSize int64) (data []byte, more bool, err error) {
	src := io.Reader(up.src)
	if 0 < maxSize && maxSize < up.size/2 { // a record does not need the memory of a part
		small := make([]byte, maxSize+1)
		n, err := io.ReadFull(src, small)
		if err != nil {
			more, err := end(err)
			return small[:n], more, err
		}
		src = io.MultiReader(bytes.NewReader(small), src) // more than maxSize
	}
	return up.read(src)
}

func (up *Upload) read(src io.Reader) (data []byte, more bool, err error) {
	var buf []byte
	select {
	case buf = <-up.unused:
	default:
		buf = make([]byte, up.size)
	}
	n, err := io.ReadFull(src, buf)
	more, err = end(err)
	return buf[:n], more, err
}

// end distinguishes the end of a reader, as returned by io.ReadFull, from an error.
func end(err error) (more bool, _ error) {
	if err == io.EOF || err == io.ErrUnexpectedEOF { // errors of the reader itself are SourceErrors
		return false, nil
	}
	return err == nil, err
}

// Repeat sends a request of an upload in parts, and repeats it after temporary errors, because the
// store would lose all parts that it has accepted. The driver repeats each request only a few
// times.
func (up *Upload) Repeat(ctx context.Context, send func() error) error {
	u := up.uploader
	retries := Retries{Attempts: 1, FirstPause: u.FirstPause, Timeout: u.RetryTimeout}
	for {
		err := send()
		if err == nil || u.Temporary == nil || !u.Temporary(err) || !retries.Next(ctx) {
			return err
		}
	}
}

// Send sends up to Concurrency parts at the same time while it reads the next one. It calls next
// for each part in order, and then concurrently the functions that next has returned, with Repeat.
// They must not keep the data.
//
// Send only returns when no function is active, because a part that arrives after the removal of
// its upload would stay in the store. After an error or the end of ctx, the current parts can
// therefore complete.
func (up *Upload) Send(ctx context.Context, next func(data []byte) (send func(context.Context) error)) error {
	reading, cancel := context.WithCancel(ctx)
	defer cancel()
	up.src.Context = reading
	sending, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(grace, stop) })()
	var group errgroup.Group
	group.SetLimit(up.concurrency)

	data := up.First
	more := up.More
	var err error
	for n := 0; err == nil && len(data) > 0; n++ {
		if n == up.uploader.MaxParts {
			err = up.uploader.errTooLong()
			break
		}
		part := data
		send := next(data)
		group.Go(func() error {
			defer func() { up.unused <- part[:cap(part)] }()
			err := up.Repeat(reading, func() error { return send(sending) })
			if err != nil {
				cancel()
			}
			return err
		})
		data = nil
		if more {
			data, more, err = up.read(up.src)
		}
	}
	sendErr := group.Wait()
	if sendErr != nil && (err == nil || ctx.Err() == nil && errors.Is(err, context.Canceled)) {
		return sendErr // it also canceled the read
	}
	return err
}

func (u *Uploader) errTooLong() error {
	return fmt.Errorf("%w length: the data does not fit into %d parts; increase part-size in the URL of the store",
		storage.ErrInvalid, u.MaxParts)
}
