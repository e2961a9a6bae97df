// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/health"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage"
)

func (s *memoryStore) failWith(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// A proxy can refuse a record for what a tenant has logged, and that is ErrUnavailable or
// ErrRefused.
func TestOnlyDenialsAndAFullStoreMakeTheNodeUnready(t *testing.T) {
	for name, tc := range map[string]struct {
		err     error
		unready bool
	}{
		"denied": {storage.ErrDenied, true}, "full": {storage.ErrFull, true},
		"unavailable": {storage.ErrUnavailable, false}, "refused": {storage.ErrRefused, false}, "busy": {storage.ErrBusy, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			components := &health.Components{}
			f.options.Report = components.Track(health.ComponentRecords)
			f.restart(t)
			f.store.failWith(tc.err)
			ctx, cancel := context.WithCancel(t.Context())
			defer func() { cancel(); synctest.Wait() }()
			go f.Run(ctx)
			time.Sleep(time.Hour)
			f.add(t, "main", spool.ReasonRateLimit)
			time.Sleep(5*time.Minute - time.Second)
			if err := components.Err(); err != nil {
				t.Errorf("%s: the node is unready with %v, want that only after five minutes", name, err)
			}
			time.Sleep(time.Minute)
			for range 30 {
				if err := components.Err(); (err != nil) != tc.unready || err != nil && !strings.Contains(err.Error(), tc.err.Error()) {
					t.Fatalf("%s: the components report %v, want the store's error: %t", name, err, tc.unready)
				}
				time.Sleep(time.Minute)
			}
			f.store.failWith(nil)
			synctest.Sleep(time.Minute)
			if err := components.Err(); err != nil || f.store.crashes() != 1 {
				t.Errorf("%s: a minute after the repair, %d crashes are stored with %v, want 1 and no error", name, f.store.crashes(), err)
			}
		})
	}
}
