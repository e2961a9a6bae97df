// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package httpstore

import (
	"cmp"
	"time"

	"example.io/coredump/pkg/storage/drivers/storeurl"
)

// Transfer contains the options of a driver for connections and transfers.
type Transfer struct {
	// CAFile is a file with PEM certificates to trust in addition to those of the system.
	CAFile string
	// PartSize is the size in bytes of the parts of large uploads.
	PartSize int64
	// Concurrency is the number of parts that one Put sends at the same time.
	Concurrency int
	// Timeout is the time without any data transfer after which a request fails.
	Timeout time.Duration
	// Attempts is the number of attempts for each request.
	Attempts int
	// FirstPause is the pause after the first failed attempt. Only tests set it.
	FirstPause time.Duration
	// PageSize is the maximum number of objects in a response to a list, or nil for that of the
	// store. Only tests set it.
	PageSize *int32
}

// The defaults of the options.
const (
	DefaultPartSize    = 8 << 20
	DefaultConcurrency = 2
	defaultTimeout     = 30 * time.Second
	defaultAttempts    = 3
	defaultFirstPause  = time.Second
)

// SetDefaults sets the options that are not set.
func (t *Transfer) SetDefaults() {
	t.PartSize = cmp.Or(t.PartSize, DefaultPartSize)
	t.Concurrency = cmp.Or(t.Concurrency, DefaultConcurrency)
	t.Timeout = cmp.Or(t.Timeout, defaultTimeout)
	t.Attempts = cmp.Or(t.Attempts, defaultAttempts)
	t.FirstPause = cmp.Or(t.FirstPause, defaultFirstPause)
}

// RetryTimeout is the time for which a failed request of an upload in parts is repeated.
func (t *Transfer) RetryTimeout() time.Duration { return 2 * t.Timeout }

// Uploader returns an Uploader for a store with the given limits.
func (t *Transfer) Uploader(maxPartSize int64, maxParts int, temporary func(error) bool) *Uploader {
	return &Uploader{
		PartSize: t.PartSize, MaxPartSize: maxPartSize, MaxParts: maxParts,
		Concurrency: t.Concurrency, FirstPause: t.FirstPause, RetryTimeout: t.RetryTimeout(), Temporary: temporary,
	}
}

// Parameters adds the parameters of the URL for the options. minPart and maxPart are the limits of
// PartSize. There is no parameter for the concurrency if it is 1, because the store does not
// support concurrent parts.
func (t *Transfer) Parameters(p *storeurl.Parameters, minPart, maxPart int64) {
	p.String(&t.CAFile, "ca-file", "path", "PEM file with CA certificates to trust in addition to the system's.")
	p.Size(&t.PartSize, "part-size", minPart, maxPart, "Size of the parts of large uploads.")
	if t.Concurrency > 1 {
		p.Int(&t.Concurrency, "concurrency", 1, 64, "Number of parts that an upload sends at the same time.")
	}
	p.Duration(&t.Timeout, "timeout", time.Second, time.Hour,
		"Time without any data transfer after which a request fails. An upload in parts survives an outage of this length.")
	p.Int(&t.Attempts, "attempts", 1, 10, "Number of attempts for each request.")
}
