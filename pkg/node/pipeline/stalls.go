// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"sync"
	"time"
)

const (
	// stallTime is the time without a byte of its core after which a direct upload has stalled.
	stallTime = 15 * time.Second
	// hurryTime is the time for which the failure of such an upload counts.
	hurryTime = time.Hour
)

// stalls notices direct uploads that stall, as when the store or kube-apiserver hangs. Each further
// process would otherwise be held for the whole grace period. It observes the one upload that has
// its turn, and is safe for concurrent use.
type stalls struct {
	mu sync.Mutex
	// progress is the time of the last progress of the upload, or zero if none has its turn.
	progress time.Time
	// failed is the end of the last upload that has stalled, or zero if a later one has stored a
	// core.
	failed time.Time
}

// advance notes that an upload has got its turn, or has read bytes.
func (s *stalls) advance() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.progress = time.Now()
}

// end notes the end of the upload.
func (s *stalls) end(stored bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if stored {
		s.failed = time.Time{}
	} else if s.stalled() {
		s.failed = time.Now()
	}
	s.progress = time.Time{}
}

// hurries returns capture.Decision.Hurry.
func (s *stalls) hurries() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stalled() || time.Since(s.failed) < hurryTime
}

func (s *stalls) stalled() bool { return !s.progress.IsZero() && time.Since(s.progress) > stallTime }
