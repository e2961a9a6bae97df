// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/storage"
)

const copyBuffer = 256 << 10

// badFile is the error for a file that can never be uploaded.
type badFile struct {
	reason QuarantineReason
	err    error
}

func (e *badFile) Error() string { return e.err.Error() }

// cutFile is the error for a compressed file that ends within its core. size is the number of bytes
// that can be decompressed.
type cutFile struct{ size int64 }

func (e *cutFile) Error() string {
	return fmt.Sprintf("the compressed core ends after %d bytes", e.size)
}

// errClosed ends the reading of the file after close.
var errClosed = errors.New("write to closed upload body")

// body is the content of the object for a dump. It reads the file once, from front to back, and
// computes the checksum and the size of the core. A goroutine reads the file until close is called.
//
// It also reads the crash info from the file. It stores a compressed file unchanged, and
// decompresses it at the same time to read the crash info.
type body struct {
	codec storage.Codec // of the stored object
	limit int64         // maximum size of the stored object in bytes
	out   *io.PipeReader
	read  int64 // bytes read from out
	isEnd func(tail []byte) bool

	// core and info are valid after out has returned io.EOF.
	core digest
	info corefile.CrashInfo
	done chan struct{}
	err  error // valid after done is closed
}

// newBody starts to read a file.
func newBody(c *Core, file io.Reader, opts Options) *body {
	out, in := io.Pipe()
	b := &body{codec: c.Codec, limit: c.Size, out: out, isEnd: c.IsEnd, core: digest{sum: sha256.New()}, done: make(chan struct{})}
	store := func() error { return b.storeUnchanged(in, file, opts.MaxSize) }
	if c.Codec == storage.CodecNone {
		b.codec = opts.Codec
		b.limit += c.Size/256 + 1<<20 // compression makes incompressible data slightly longer
		store = func() error { return b.compress(in, file, c.Size, opts.CompressionWorkers) }
	}
	go func() {
		defer close(b.done)
		b.err = store()
		in.CloseWithError(b.err) // nil becomes io.EOF
	}()
	return b
}

// compress compresses the file, and writes the result to out.
func (b *body) compress(out io.Writer, file io.Reader, size int64, workers int) error {
	z, err := b.codec.NewWriter(out, workers)
	if err != nil {
		return err
	}
	defer z.Abort()
	core := io.Writer(&b.core)
	if f, ok := file.(io.ReaderAt); ok {
		if b.info, err = corefile.ReadCrashInfo(f, size); err != nil {
			return err
		}
	} else {
		parser := corefile.NewParser()
		defer func() { b.info = parser.CrashInfo(); parser.Close() }()
		core = io.MultiWriter(core, parser)
	}
	if _, err = io.CopyBuffer(z, io.TeeReader(file, core), make([]byte, copyBuffer)); err != nil {
		return err
	}
	return z.Close()
}

// storeUnchanged copies a compressed file to out. It also decompresses the file, to read the core.
func (b *body) storeUnchanged(out io.Writer, file io.Reader, maxSize int64) error {
	z, err := b.codec.NewReader(io.TeeReader(file, out))
	if err != nil {
		return corruptFile(err)
	}
	defer z.Close()
	parser := corefile.NewParser()
	defer parser.Close()
	n, err := io.CopyBuffer(io.MultiWriter(&b.core, parser), io.LimitReader(z, maxSize+1), make([]byte, copyBuffer))
	b.info = parser.CrashInfo()
	switch {
	case n > maxSize:
		return &badFile{QuarantineTooLarge, fmt.Errorf("the decompressed core has more than %d bytes (--max-size)", maxSize)}
	case errors.Is(err, storage.ErrEarlyEnd) && (n < b.info.PromisedSize || b.lacksEnd()):
		return &cutFile{n}
	}
	return corruptFile(err)
}

// lacksEnd reports whether the file is a heap dump that ends early. It must have been read.
func (b *body) lacksEnd() bool { return b.isEnd != nil && !b.isEnd(b.core.tail) }

// corruptFile returns a badFile if the compressed data is invalid. It returns other errors, such as
// read errors, unchanged.
func corruptFile(err error) error {
	if errors.Is(err, storage.ErrCorrupt) {
		return &badFile{QuarantineCorrupt, fmt.Errorf("decompress core: %w", err)}
	}
	return err
}

// Read reads the stored bytes.
func (b *body) Read(p []byte) (int, error) {
	n, err := b.out.Read(p)
	b.read += int64(n)
	return n, err
}

// close stops reading the file and waits until the goroutine has ended. It returns the read error,
// or nil if only close ended the reading.
func (b *body) close() error {
	b.out.CloseWithError(errClosed)
	<-b.done
	if errors.Is(b.err, errClosed) {
		return nil
	}
	return b.err
}

// digest computes the checksum and the size of the core that is written to it.
type digest struct {
	size int64
	sum  hash.Hash
	tail []byte // the last TailSize bytes
}

func (s *digest) Write(p []byte) (int, error) {
	s.size += int64(len(p))
	s.tail = append(s.tail, p[max(len(p)-TailSize, 0):]...)
	s.tail = slices.Delete(s.tail, 0, max(len(s.tail)-TailSize, 0))
	return s.sum.Write(p)
}

func (s *digest) sha256() string { return hex.EncodeToString(s.sum.Sum(nil)) }

// reader calls progress for each read.
type reader struct {
	file     io.Reader
	progress func()
}

func (r reader) Read(b []byte) (int, error) {
	r.progress()
	return r.file.Read(b)
}

// fileReader is a reader that also reads at any offset.
type fileReader struct {
	reader
	at io.ReaderAt
}

func (r fileReader) ReadAt(b []byte, off int64) (int, error) {
	r.progress()
	return r.at.ReadAt(b, off)
}
