// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bufio"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"example.io/coredump/pkg/storage/seekable"
)

func (c Codec) valid() bool { return c == CodecNone || c == CodecZstd || c == CodecGzip }

// ParseCodec returns the codec with the name that users write: zstd, gzip or none.
func ParseCodec(s string) (Codec, error) {
	switch s {
	case "zstd":
		return CodecZstd, nil
	case "gzip":
		return CodecGzip, nil
	case "none":
		return CodecNone, nil
	}
	return "", fmt.Errorf("%w compression %q: must be zstd, gzip or none", ErrInvalid, s)
}

// zstdMaxWindow is the largest window that is accepted from files of other programs. zstd -19 uses
// 8 MiB.
const zstdMaxWindow = 8 << 20

// Writer compresses the data that is written to it. Its methods must not be called concurrently. It
// has goroutines, which Close and Abort stop.
type Writer interface {
	io.Writer
	// Close completes the stream. It does not close the underlying writer.
	Close() error
	// Abort ends the stream without completing it, so that readers detect the missing end. It has
	// no effect after Close.
	Abort()
}

// NewWriter returns a writer that compresses to w with the given number of workers. With zstd it
// writes the seekable format (see package seekable), of which OpenCoreRange can read any range. A
// worker needs about 6 MiB for zstd, for the encoder and its frames, and 2 MiB for gzip.
func (c Codec) NewWriter(w io.Writer, workers int) (Writer, error) {
	switch c {
	case CodecNone:
		return plainWriter{w}, nil
	case CodecZstd:
		return seekable.NewWriter(w, seekable.Options{Workers: workers})
	case CodecGzip:
		return newGzipWriter(w, workers), nil
	}
	return nil, fmt.Errorf("%w codec %q", ErrInvalid, c)
}

// NewReader returns a reader that decompresses r. It returns ErrCorrupt if the data does not match
// the codec, ErrEarlyEnd if the decoder needs more data than r has, and the errors of r unchanged.
// Close releases the decoder and does not close r.
func (c Codec) NewReader(r io.Reader) (io.ReadCloser, error) {
	switch c {
	case CodecNone:
		return io.NopCloser(r), nil
	case CodecZstd:
		src := &sourceErr{r: r}
		z, err := zstd.NewReader(src, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(zstdMaxWindow))
		if err != nil {
			return nil, err
		}
		return &decoder{Reader: z, src: src, close: z.Close}, nil
	case CodecGzip:
		src := &sourceErr{r: r}
		z, err := gzip.NewReader(bufio.NewReaderSize(src, 64<<10))
		if err == io.EOF {
			err = io.ErrUnexpectedEOF // an empty file is not a gzip stream
		}
		if err != nil {
			return nil, src.cause(err)
		}
		return &decoder{Reader: z, src: src, close: func() { _ = z.Close() }}, nil
	}
	return nil, fmt.Errorf("%w codec %q", ErrInvalid, c)
}

// decoder distinguishes the errors of the compressed stream from those of its source.
type decoder struct {
	io.Reader
	src   *sourceErr
	close func()
}

func (d *decoder) Read(p []byte) (int, error) {
	n, err := d.Reader.Read(p)
	return n, d.src.cause(err)
}

func (d *decoder) Close() error {
	d.close()
	return nil
}

// sourceErr stores the error of its reader.
type sourceErr struct {
	r   io.Reader
	err error
}

func (s *sourceErr) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	if n > 0 && err == io.EOF {
		return n, nil // only a further call shows that the decoder needs more
	}
	if err != nil {
		s.err = err
	}
	return n, err
}

// cause returns the error of the reader if it has failed, and otherwise err with ErrEarlyEnd or
// ErrCorrupt. It returns io.EOF unchanged.
func (s *sourceErr) cause(err error) error {
	switch {
	case err == nil || err == io.EOF:
		return err
	case s.err == io.EOF:
		return fmt.Errorf("%w: %v", ErrEarlyEnd, err)
	case s.err != nil:
		return s.err
	}
	return fmt.Errorf("%w: %v", ErrCorrupt, err)
}

type plainWriter struct{ io.Writer }

func (plainWriter) Close() error { return nil }
func (plainWriter) Abort()       {}
