// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"fmt"
	"time"
)

// Dump describes the expected content of a download.
type Dump struct {
	// Size and SHA256 (in hex) are those of the uncompressed core.
	Size   int64
	SHA256 string
	// ObjectSize is the size of the object at Object.RangeURL.
	ObjectSize int64
	// Compressed means that the object is compressed with zstd.
	Compressed bool
}

func (d Dump) validate() error {
	if d.Size < 0 || d.ObjectSize < 0 || !d.Compressed && d.Size != d.ObjectSize {
		return fmt.Errorf("%w: invalid sizes: core %d bytes, object %d bytes", ErrMismatch, d.Size, d.ObjectSize)
	}
	return nil
}

// Options of a download. All fields but Name have defaults.
type Options struct {
	// Name is the name of the files without their suffixes. The caller ensures that it is valid.
	Name string
	// Extension follows the name, as in .hprof or -hs_err.log. The default is .core.
	Extension string
	// KeepCompressed keeps the object as it is, with the further suffix .zst. It is verified too.
	KeepCompressed bool
	// Workers is the number of parallel requests, and of goroutines that decompress. The default is
	// 4.
	Workers int
	// RetryTimeout is the maximum time without new data before a download ends with ErrIncomplete.
	// The default is 5 minutes.
	RetryTimeout time.Duration
	// RetryDelay is the delay before the first retry. It doubles up to six times. The default is
	// half a second.
	RetryDelay time.Duration
	// Meter receives the progress.
	Meter *Meter
}

func (o Options) withDefaults() Options {
	if o.Extension == "" {
		o.Extension = coreSuffix
	}
	if o.Workers <= 0 {
		o.Workers = 4
	}
	if o.RetryTimeout <= 0 {
		o.RetryTimeout = 5 * time.Minute
	}
	if o.RetryDelay <= 0 {
		o.RetryDelay = 500 * time.Millisecond
	}
	if o.Meter == nil {
		o.Meter = &Meter{}
	}
	return o
}
