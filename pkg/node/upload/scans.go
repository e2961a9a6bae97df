// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// scanTimeout is the maximum time without progress before Alive returns an error.
const scanTimeout = 5 * time.Minute

// Scans repeats the scans with which a Source finds its dumps, and reports their progress to the
// probes. It is safe for concurrent use.
type Scans struct {
	interval  time.Duration
	requested chan struct{}
	scanned   atomic.Bool
	progress  atomic.Int64 // time of the last progress in Unix nanoseconds, or 0 between scans
}

// NewScans returns the Scans of a Source. The pause between two scans is interval, or shorter if
// the next scan is requested.
func NewScans(interval time.Duration) *Scans {
	return &Scans{interval: interval, requested: make(chan struct{}, 1)}
}

// Repeat calls scan repeatedly until ctx ends, and then returns nil. If scan returns an error, it
// returns that error. scan also returns the minimum pause until the next scan, for which requests
// have to wait.
func (s *Scans) Repeat(ctx context.Context, scan func() (pause time.Duration, err error)) error {
	for {
		s.Progress()
		pause, err := scan()
		if err != nil {
			return err
		}
		s.scanned.Store(true)
		s.progress.Store(0)
		interval := time.After(s.interval)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(min(pause, s.interval)):
		}
		select {
		case <-ctx.Done():
			return nil
		case <-interval:
		case <-s.requested:
		}
	}
}

// Rescan requests another scan. It does not block.
func (s *Scans) Rescan() {
	select {
	case s.requested <- struct{}{}:
	default:
	}
}

// Progress must be called during a scan that can take minutes.
func (s *Scans) Progress() { s.progress.Store(time.Now().UnixNano()) }

// Scanned reports whether the first scan is complete.
func (s *Scans) Scanned() bool { return s.scanned.Load() }

// Alive returns an error if the scans make no progress.
func (s *Scans) Alive() error {
	if last := s.progress.Load(); last != 0 && time.Since(time.Unix(0, last)) > scanTimeout {
		return fmt.Errorf("the search for new dumps has made no progress for more than %v", scanTimeout)
	}
	return nil
}
