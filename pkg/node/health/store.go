// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

const (
	// pingInterval is the interval between checks of the store, and pingTimeout limits their
	// duration.
	pingInterval, pingTimeout = 15 * time.Second, 10 * time.Second
	// storeEventDelay is the time after which an unavailable store is reported in Events.
	storeEventDelay = 5 * time.Minute
)

// WatchStore checks until ctx ends whether the store is available. The first checks follow each
// other soon, because the store may start together with the node handler.
func (h *Health) WatchStore(ctx context.Context) {
	pauses := wait.Backoff{Duration: time.Second, Factor: 2, Steps: 10, Cap: pingInterval}
	_ = pauses.DelayFunc().Until(ctx, true, true, func(ctx context.Context) (bool, error) {
		h.pingStore(ctx)
		return false, nil
	})
}

func (h *Health) pingStore(ctx context.Context) {
	pingCtx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	err := h.Store.Ping(pingCtx)
	if ctx.Err() != nil {
		return
	}
	if errors.Is(err, storage.ErrDenied) && !errors.Is(err, storage.ErrCredentials) {
		err = nil // write-only credentials always get this error; see storage.Bucket
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	log := klog.FromContext(ctx)
	switch {
	case err != nil && (h.storeErr == nil || !h.pinged):
		h.since = time.Now()
		log.Error(err, "Failed to access the object store; dumps wait on this node")
	case err == nil && h.storeErr != nil:
		log.Info("Object store is available again")
	}
	if duration := time.Since(h.since); err != nil && duration >= storeEventDelay {
		h.StoreUnavailable(ctx, fmt.Sprintf("for %v: %v", duration.Round(time.Minute), err))
	}
	h.storeErr = err
	h.pinged = true
	if err == nil {
		storeReachable.Set(1)
	} else {
		storeReachable.Set(0)
	}
}
