// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/storage"
)

// heapFormats contains the first and the last bytes of each format of heap dumps. See
// heapDumper.cpp of OpenJDK, and heap-snapshot-generator.cc of V8.
var heapFormats = map[v1alpha1.DumpFormat]struct{ prefix, suffix string }{
	// The last record is HPROF_HEAP_DUMP_END, with its time and its length.
	v1alpha1.FormatHPROF: {"JAVA PROFILE 1.0.", "\x2c\x00\x00\x00\x00\x00\x00\x00\x00"},
	// The list of strings is last.
	v1alpha1.FormatHeapSnapshot: {`{"snapshot":{"meta":`, `"]}`},
}

const (
	// headSize is the number of bytes that show the format of a dump. It fits an ELF header.
	headSize = 64
	// maxCompressedHead limits the bytes of a compressed file that are read for its headers. A file
	// can have any number of blocks without content.
	maxCompressedHead = 16 << 20
	// zstdBlock is the number of bytes that zstd can need for its first output: a whole block of
	// 128 KiB, and its headers.
	zstdBlock = 132 << 10
)

// content describes what a file contains.
type content struct {
	// format is empty for a core.
	format v1alpha1.DumpFormat
	// codec is the compression that is not part of the dump.
	codec storage.Codec
}

// otherFile is the content of a file that is stored as it is.
var otherFile = content{v1alpha1.FormatFile, storage.CodecNone}

// recognize reads the first bytes of a file. It reads about limit bytes of a compressed one. If the
// file is not a dump, the error wraps corefile.ErrNotCore or storage.ErrCorrupt.
func recognize(f *File, limit int64) (c content, err error) {
	head, err := io.ReadAll(io.NewSectionReader(f, 0, headSize))
	if err != nil {
		return c, err
	}
	if c.codec, err = codecOf(head); err != nil {
		return c, err
	}
	if c.codec != storage.CodecNone {
		err = c.decompress(f, limit, func(r io.Reader) (err error) {
			head, err = io.ReadAll(io.LimitReader(r, headSize))
			return err
		})
	}
	for format, ends := range heapFormats {
		if bytes.HasPrefix(head, []byte(ends.prefix)) {
			c.format = format
			return c, nil
		}
	}
	if err != nil {
		return c, err
	}
	h, err := corefile.ReadHeader(bytes.NewReader(head))
	if h.Machine == elf.EM_CUDA || h.Machine == elf.EM_AMDGPU { // only the debugger of a GPU reads it
		return otherFile, nil
	}
	return c, err
}

// promisedSize returns the size of the complete dump in bytes, or 0 if it is unknown. Only a core
// states it.
func (c content) promisedSize(f *File) (int64, error) {
	var h corefile.Header
	var err error
	switch {
	case c.format.Kind() != v1alpha1.KindCore:
	case c.codec == storage.CodecNone:
		h, err = corefile.ReadHeaderAt(f, f.stat.Size)
	default:
		err = c.decompress(f, maxCompressedHead, func(r io.Reader) (err error) {
			h, err = corefile.ReadHeader(r)
			return err
		})
	}
	return h.PromisedSize, err
}

// length returns the length to which the size limit applies, in bytes. A compressed file counts
// with its promised size, so that it is refused without decompressing it.
func (c content) length(f *File, promised int64) int64 {
	if c.codec == storage.CodecNone {
		return f.stat.Size
	}
	return max(f.stat.Size, promised)
}

// isWhole reports whether size bytes in r, without compression, are known to be a whole dump. That
// is never known of other files.
func (c content) isWhole(r io.ReaderAt, size int64) bool {
	switch c.format.Kind() {
	case v1alpha1.KindCore:
		h, err := corefile.ReadHeaderAt(r, size)
		return err == nil && size >= h.PromisedSize
	case v1alpha1.KindHeapDump:
		tail, err := io.ReadAll(io.NewSectionReader(r, max(size-upload.TailSize, 0), upload.TailSize))
		return err == nil && c.isEnd(tail)
	}
	return false
}

// isEnd reports whether the last bytes of a heap dump are those of its format, apart from a line
// break.
func (c content) isEnd(tail []byte) bool {
	return bytes.HasSuffix(bytes.TrimRight(tail, "\r\n"), []byte(heapFormats[c.format].suffix))
}

// zstdWindow is held while headers are decoded with zstd, which needs up to 8 MiB, because each
// volume has its own goroutine.
var zstdWindow sync.Mutex

// decompress passes the content in about the first limit bytes of a compressed file to read.
func (c content) decompress(f *File, limit int64, read func(io.Reader) error) error {
	if c.codec == storage.CodecZstd {
		limit = max(limit, zstdBlock)
		zstdWindow.Lock()
		defer zstdWindow.Unlock()
	}
	r, err := c.codec.NewReader(io.NewSectionReader(f, 0, min(f.stat.Size, limit)))
	if err == nil {
		defer r.Close()
		err = read(r)
	}
	switch {
	case err == io.EOF, err == io.ErrUnexpectedEOF:
		return fmt.Errorf("%w: the file is empty", corefile.ErrNotCore)
	case errors.Is(err, storage.ErrCorrupt):
		return fmt.Errorf("decompress core: %w", err)
	}
	return err
}

// magic is the first bytes of the files of a format.
type magic struct{ prefix, format string }

// unsupportedFormats lists formats for which the error names the format.
var unsupportedFormats = []magic{
	{"\xfd7zXZ\x00", "an xz file"},
	{"BZh", "a bzip2 file"},
	{"\x04\x22\x4d\x18", "an lz4 file"},
	{"\x02\x21\x4c\x18", "an lz4 file"},
	{"\xff\x06\x00\x00sNaPpY", "a snappy file"},
	{"\x89LZO\x00", "an lzop file"},
	{"\x5d\x00\x00", "an lzma file"},
	{"\x1f\x9d", "a compress (.Z) file"},
	{"7z\xbc\xaf\x27\x1c", "a 7z archive"},
	{"PK\x03\x04", "a zip archive"},
	{"MDMP", "a minidump"},
}

// codecOf returns the codec of a file that begins with head. For an unsupported format, the error
// wraps corefile.ErrNotCore and names the format.
func codecOf(head []byte) (storage.Codec, error) {
	begin := string(head)
	switch {
	case strings.HasPrefix(begin, "\x1f\x8b"):
		return storage.CodecGzip, nil
	case strings.HasPrefix(begin, "\x28\xb5\x2f\xfd"), len(begin) > 4 && begin[0]&0xf0 == 0x50 && begin[1:4] == "\x2a\x4d\x18":
		return storage.CodecZstd, nil // the second is a skippable frame; see RFC 8878
	}
	for _, m := range unsupportedFormats {
		if strings.HasPrefix(begin, m.prefix) {
			return storage.CodecNone, fmt.Errorf("%w: it is %s; gzip and zstd are supported", corefile.ErrNotCore, m.format)
		}
	}
	return storage.CodecNone, nil
}
