// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/duration"
)

const (
	// StoreInterval is the average pause after a passed check. It is long because clouds charge for
	// each request, and a versioned bucket keeps each write of the test object.
	StoreInterval = 24 * time.Hour
	// storeJitter is the most by which such a pause differs, so that nodes do not write together.
	storeJitter = 2 * time.Hour
	// firstPause is the pause after the first failed check, because the store may start together
	// with the node handler. It doubles up to outagePause, or after a denial up to denialPause.
	firstPause  = time.Second
	outagePause = time.Minute
	denialPause = 5 * time.Minute
	// requestPause is the minimum time from a check to one that a failed upload causes.
	requestPause = time.Minute
)

// storeState contains the result of the last check of the store, and the time of the next one. In
// the zero value, the first check is due. It is safe for concurrent use.
type storeState struct {
	mu      sync.Mutex
	checked bool          // a check has passed or failed
	err     error         // of the last check
	since   time.Time     // of the first failure in a row
	pause   time.Duration // after the last failure
	began   time.Time     // of the last test write
	due     time.Time     // of the next one

	// rejectsTest is true if the store has rejected the test object, and has not accepted it since.
	rejectsTest bool
	// acceptsOthers is true if the store has accepted another object since that rejection. Its
	// policy then forbids replacing objects, or lacks storage.NodePrefix, but allows dumps.
	acceptsOthers bool
}

// ready returns nil if the last check has passed.
func (s *storeState) ready() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case !s.checked:
		return errors.New("waiting for the first response of the object store")
	case s.err != nil:
		return fmt.Errorf("this node cannot write to the object store: %w", s.err)
	}
	return nil
}

// beginCheck reports whether a check is due. The caller must then call pass or fail.
func (s *storeState) beginCheck() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.due) {
		return false
	}
	s.began = time.Now()
	return true
}

// requestCheck makes the next check due as soon as requestPause allows it.
func (s *storeState) requestCheck() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.due = duration.Earlier(s.due, s.began.Add(requestPause))
}

// pass records a passed check.
func (s *storeState) pass(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		klog.FromContext(ctx).Info("Object store is available again")
	}
	s.checked = true
	s.err = nil
	s.pause = 0
	s.due = time.Now().Add(StoreInterval - storeJitter + rand.N(2*storeJitter))
	storeReachable.Set(1)
}

// fail records and logs a failed check. It returns the time since the first failure in a row.
func (s *storeState) fail(ctx context.Context, err error) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.since = time.Now()
	}
	klog.FromContext(ctx).Error(err, "Failed to write to the object store; this node is not ready")
	longest := outagePause
	if errors.Is(err, storage.ErrDenied) {
		longest = denialPause
	}
	s.checked = true
	s.err = err
	s.pause = min(max(2*s.pause, firstPause), longest)
	s.due = time.Now().Add(s.pause)
	storeReachable.Set(0)
	return time.Since(s.since)
}

// stored records that the store has accepted an object other than the test object, which counts as
// a passed check.
func (s *storeState) stored(ctx context.Context) {
	s.mu.Lock()
	s.acceptsOthers = s.rejectsTest
	s.mu.Unlock()
	s.pass(ctx)
}

// allowed records that the store has accepted the test object.
func (s *storeState) allowed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rejectsTest = false
	s.acceptsOthers = false
}

// rejected records that the store has rejected the test object. It reports whether the store is
// known to accept dumps anyway.
func (s *storeState) rejected() (acceptsDumps bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rejectsTest = true
	return s.acceptsOthers
}
