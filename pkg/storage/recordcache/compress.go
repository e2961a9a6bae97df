// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package recordcache

import (
	"bytes"
	"reflect"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// maxPrograms is the maximum number of programs with their own dictionary. The dictionaries are
	// not part of the limit of the cache.
	maxPrograms = 1000
	// maxDictionary is the maximum size of a dictionary in bytes.
	maxDictionary = 16 << 10
	// window is the distance in bytes in which the compression finds repetitions. No record is
	// longer as JSON.
	window = 1 << 20
)

// compressor compresses the records in the cache. The crashes of a program have similar stacks, so
// its first record is the dictionary for the others: a record with the stacks of 8 threads needs
// 500 bytes, and 15 KB as JSON. It is safe for concurrent use.
type compressor struct {
	decoder *zstd.Decoder

	mu       sync.Mutex
	encoder  *zstd.Encoder
	buffer   []byte // of encoder
	current  *dictionary
	programs map[string]*dictionary
}

type dictionary struct {
	id      uint32
	content []byte
}

func newCompressor() *compressor {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false),
		zstd.WithWindowSize(window), zstd.WithLowerEncoderMem(true))
	if err != nil {
		panic(err) // invalid options
	}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderLowmem(true))
	if err != nil {
		panic(err)
	}
	return &compressor{encoder: encoder, decoder: decoder, programs: map[string]*dictionary{}}
}

// compress returns the compressed form of a record, which is a pointer, of a crash of the program.
func (c *compressor) compress(program string, record any) []byte {
	data := appendBinary(nil, reflect.ValueOf(record).Elem())
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.programs[program]
	if d == nil && len(c.programs) < maxPrograms {
		d = &dictionary{uint32(len(c.programs) + 1), bytes.Clone(data[:min(len(data), maxDictionary)])}
		if c.decoder.ResetWithOptions(nil, zstd.WithDecoderDictRaw(d.id, d.content)) == nil {
			c.programs[program] = d
		}
	}
	if d = c.programs[program]; d != nil && d != c.current {
		if c.encoder.ResetWithOptions(nil, zstd.WithEncoderDictRaw(d.id, d.content)) == nil {
			c.current = d
		}
	}
	c.buffer = c.encoder.EncodeAll(data, c.buffer[:0])
	return bytes.Clone(c.buffer)
}

// buffers contains buffers for decompressed records.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// decompress sets record, a pointer to an empty record, to the compressed one.
func (c *compressor) decompress(data []byte, record any) error {
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	var err error
	if *buffer, err = c.decoder.DecodeAll(data, (*buffer)[:0]); err != nil {
		return err
	}
	v := reflect.ValueOf(record).Elem()
	var d decoder
	if v.Kind() == reflect.Struct { // the items of a List must not keep each other in memory
		d.text = string(*buffer)
	}
	d.read(*buffer, v)
	return nil
}
