// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// runtimeInterval is the pause after a successful check of the container runtime.
	runtimeInterval = 15 * time.Second
	// runtimeRetry is the pause after a failed check.
	runtimeRetry = time.Second
	// runtimeEventDelay is the time after which a missing runtime is reported. It allows a restart
	// of the runtime.
	runtimeEventDelay = 20 * time.Second
)

var errRuntimeUnchecked = errors.New("waiting for the first response of the container runtime")

// Runtime observes the container runtime of a node that records exits. The exported fields are
// required. It is safe for concurrent use.
type Runtime struct {
	// Check returns an error if the node handler lacks the runtime that the kubelet uses.
	Check func(context.Context) error
	// Missing is called after each failed check when the runtime has been missing for
	// runtimeEventDelay. It must not block.
	Missing func(ctx context.Context, problem string)

	last atomic.Pointer[error]
}

// Watch checks the runtime until ctx ends.
func (r *Runtime) Watch(ctx context.Context) {
	var since time.Time // of the first failure in a row
	for {
		err := r.Check(ctx)
		if ctx.Err() != nil {
			return
		}
		pause := runtimeRetry
		if err == nil {
			pause = runtimeInterval
			since = time.Time{}
			runtimeMissing.Set(0)
		} else {
			err = fmt.Errorf("set capture.runtimeSocket (--cri-endpoint) to the socket that the kubelet uses, "+
				"or use the preset of your platform: %w", err)
			since = cmp.Or(since, time.Now())
			runtimeMissing.Set(1)
			if time.Since(since) >= runtimeEventDelay {
				r.Missing(ctx, err.Error())
			}
		}
		r.last.Store(&err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// err returns the result of the last check, with its remedy. r may be nil.
func (r *Runtime) err() error {
	if r == nil {
		return nil
	}
	if err := r.last.Load(); err != nil {
		return *err
	}
	return errRuntimeUnchecked
}
