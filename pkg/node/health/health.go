// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package health reports the state of the node handler to the kubelet, over HTTP and in a file.
package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"example.io/coredump/pkg/storage"
)

// Scanner reports the state of a source of dumps.
type Scanner interface {
	// Scanned reports whether the source has found all dumps from before the start.
	Scanned() bool
	Alive() error
}

// uploads reports the state of the uploads. It is implemented by upload.Pool.
type uploads interface {
	Alive() error
	// AccessError returns the error if the store denied access for the last upload.
	AccessError() error
}

// Health implements the probes:
//
//   - Started: the directory has been scanned once, or another node handler still uses it.
//   - Live: the loops and the workers make progress. A restart does not help if the store or
//     kube-apiserver is unavailable, so they have no effect.
//   - Ready: started, the pods of the node are known, no component has failed, the store has
//     passed its last check and accepted the last upload, and the program is not about to stop. The
//     node handler receives no traffic. Readiness informs users and stops a faulty rollout. A
//     DaemonSet replaces all unready pods at once, so an outage of kube-apiserver must not make an
//     idle node unready.
//
// The exported fields are required, except Runtime, Address and File.
type Health struct {
	// Store is the bucket that WatchStore checks. All other parts use it through ObservedStore.
	Store storage.Bucket
	// Synced reports whether the pods of the node are known.
	Synced func() bool
	// Stopping is closed when the program is about to stop.
	Stopping <-chan struct{}
	// ComponentErr returns the current errors of the components.
	ComponentErr func() error
	// Runtime is nil unless the node records nothing without it. Readiness then needs it.
	Runtime *Runtime
	// StoreUnavailable is called after each failed check when the store has been unavailable for
	// storeEventDelay. It must not block.
	StoreUnavailable func(ctx context.Context, problem string)
	// Address is the address for Serve, and File the file for WriteFile. Without them, these
	// methods do nothing.
	Address, File string

	store storeState

	mu        sync.Mutex
	observing bool // Observe was called
	sources   []Scanner
	pool      uploads
}

// Observe sets the uploads and the sources of dumps that the probes check. pool is nil while
// another node handler uses the directory. That counts as started, so that an update with maxSurge
// can continue: the old pod releases the directory only after the new pod is ready.
func (h *Health) Observe(pool uploads, sources ...Scanner) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.observing = true
	h.pool = pool
	h.sources = sources
}

func (h *Health) started() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.observing || slices.ContainsFunc(h.sources, func(s Scanner) bool { return !s.Scanned() }) {
		return errors.New("the dump directory has not been scanned yet")
	}
	return nil
}

func (h *Health) live() (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.pool != nil {
		err = h.pool.Alive()
	}
	for _, s := range h.sources {
		err = errors.Join(err, s.Alive())
	}
	return err
}

func (h *Health) ready() error {
	select {
	case <-h.Stopping:
		return errors.New("the node handler is stopping")
	default:
	}
	if err := h.started(); err != nil {
		return err
	}
	if !h.Synced() {
		return errors.New("waiting for the Kubernetes API to list the pods of this node")
	}
	if err := h.ComponentErr(); err != nil {
		return err
	}
	if err := h.Runtime.err(); err != nil {
		return fmt.Errorf("this node records nothing without its container runtime: %w", err)
	}
	if err := h.store.ready(); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.pool == nil {
		return nil
	}
	if err := h.pool.AccessError(); err != nil {
		return fmt.Errorf("dumps wait on this node: the object store rejects uploads: %w", err)
	}
	return nil
}
