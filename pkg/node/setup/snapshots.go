// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/snapshotrequest"
	"example.io/coredump/pkg/node/podrequest"
	"example.io/coredump/pkg/node/spool"
)

// BeginSnapshot begins a snapshot in the mode of the node handler.
func (c *Capturer) BeginSnapshot(ctx context.Context, r *capture.Snapshot) error {
	switch c.Mode {
	case spool.ModePipe:
		_, err := c.tests.request(ctx, capture.Decision{Snapshot: r})
		return err
	case spool.ModeSocket:
		return c.takeSnapshot(ctx, r)
	}
	return c.wrongMode()
}

// ReadHeap reads the heap profile of a container in the mode of the node handler.
func (c *Capturer) ReadHeap(ctx context.Context, containerID string) (*capture.Heap, error) {
	switch c.Mode {
	case spool.ModePipe:
		heap, err := c.tests.request(ctx, capture.Decision{HeapOf: containerID})
		if err == nil && (heap == nil || heap.ContainerID != containerID) {
			return nil, errors.New("corepipe has sent no result")
		}
		return heap, err
	case spool.ModeSocket:
		return c.socketCapturer(ctx, "").ReadHeap(ctx, containerID), nil
	}
	return nil, c.wrongMode()
}

// wrongMode returns the error of a mode that reads no process.
func (c *Capturer) wrongMode() error {
	return fmt.Errorf("the node handler runs in mode %s, which has %w; capture.mode=pipe adds them",
		c.Mode, podrequest.ErrNoSnapshots)
}

// WaitForSnapshots blocks until the snapshots have ended. BeginSnapshot must not be called any
// more.
func (c *Capturer) WaitForSnapshots() { c.snapshots.Wait() }

// takeSnapshot takes a snapshot in the background. It returns when the snapshot has begun.
func (c *Capturer) takeSnapshot(ctx context.Context, r *capture.Snapshot) error {
	result := make(chan error, 2)
	c.snapshots.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, time.Duration(c.Config.Deadline))
		defer cancel()
		// A new capturer, because a Tracer traces one process at a time: this one is stopped
		// meanwhile, and must not wait behind crashes.
		capturer := c.socketCapturer(ctx, "")
		err := snapshotrequest.Take(ctx, c.Spool, r, capturer.Snapshot, func() { result <- nil })
		if err != nil {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to take a snapshot")
		}
		result <- err
	})
	return <-result
}
