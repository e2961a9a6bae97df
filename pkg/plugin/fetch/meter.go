// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"sync/atomic"
)

// Meter contains the progress of a download. It is safe for concurrent use.
type Meter struct {
	total, resumed, received, written atomic.Int64
	reserved                          atomic.Int64 // the sizes of the files of Copy, including their missing parts
	retryReason                       atomic.Pointer[error]
}

// Total returns the size of the object, or 0 if it is not yet known.
func (m *Meter) Total() int64 { return m.total.Load() }

// Resumed returns the number of bytes that earlier calls received.
func (m *Meter) Resumed() int64 { return m.resumed.Load() }

// Received returns the number of bytes that this call received.
func (m *Meter) Received() int64 { return m.received.Load() }

// Written returns the number of bytes of the core that were decompressed and verified.
func (m *Meter) Written() int64 { return m.written.Load() }

// RetryReason returns the error that led to the last retry, or nil if there was no retry since the
// last call.
func (m *Meter) RetryReason() error {
	if err := m.retryReason.Swap(nil); err != nil {
		return *err
	}
	return nil
}

func (m *Meter) start(total, resumed int64) {
	m.total.Store(total)
	m.resumed.Store(resumed)
}
