// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"example.io/coredump/pkg/storage"
)

const (
	// slowRequest is the interval in which the store is pinged while a request is running.
	slowRequest = 3 * time.Second
	// failFastTime is the time for which requests fail immediately after a failed ping.
	failFastTime = 5 * time.Second
)

// availability makes requests fail immediately while the store is unavailable. Otherwise each
// client would wait for all retries and timeouts of the storage driver. Only a failed ping means
// that the store is unavailable, because a single request can fail or be slow because of its
// object. It is safe for concurrent use.
type availability struct {
	ping func(context.Context) error

	pinging sync.Mutex // held during a ping, so that only one runs at a time
	mu      sync.Mutex
	err     error
	until   time.Time
}

// begin returns the context for a request to the store. The context ends if a ping fails during the
// request. The caller must pass the error of the request to end, which returns the error to report.
// begin returns an error if a recent ping failed.
func (a *availability) begin(ctx context.Context) (_ context.Context, end func(error) error, _ error) {
	if err := a.recentError(); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		tick := time.NewTicker(slowRequest)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				if err := a.check(); err != nil {
					cancel(err)
				}
			}
		}
	}()
	return ctx, func(err error) error {
		defer cancel(nil)
		if cause := context.Cause(ctx); err != nil && errors.Is(cause, storage.ErrUnavailable) {
			return cause
		}
		if errors.Is(err, storage.ErrUnavailable) {
			_ = a.check() // for the next requests
		}
		return err
	}, nil
}

// recentError returns the error of a ping that failed within failFastTime, or nil.
func (a *availability) recentError() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Now().Before(a.until) {
		return a.err
	}
	return nil
}

// check pings the store, unless a recent ping failed. It returns an error if the store is
// unavailable.
func (a *availability) check() error {
	a.pinging.Lock()
	defer a.pinging.Unlock()
	if err := a.recentError(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), pingTimeout)
	defer cancel()
	err := a.ping(ctx)
	if !errors.Is(err, storage.ErrUnavailable) && !errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.err = fmt.Errorf("%w: test request failed: %v", storage.ErrUnavailable, err)
	a.until = time.Now().Add(failFastTime)
	return a.err
}
