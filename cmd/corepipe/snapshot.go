// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"time"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/capture/snapshotrequest"
	"example.io/coredump/pkg/node/spool"
)

// serveRequest takes the snapshot or reads the heap profile that the node handler requests with a
// test crash, if any. It releases the crashed process before it stops the process of a snapshot.
func (c *invocation) serveRequest() error {
	s, err := spool.Open(c.config.Spool)
	if err != nil {
		return err
	}
	defer s.Close()
	decision := c.askAboutTest(s, nil)
	if decision.HeapOf != "" {
		c.askAboutTest(s, snapshotrequest.ReadHeap(context.Background(), decision.HeapOf, snapshotrequest.Find, corestackOf(c.program)))
	}
	if decision.Snapshot == nil {
		return nil // only a test
	}
	ctx, cancel := context.WithDeadline(context.Background(), c.started.Add(time.Duration(c.config.Deadline)))
	defer cancel()
	err = snapshotrequest.Take(ctx, s, decision.Snapshot, c.captureSnapshot, func() { c.stdin.Close() })
	if errors.Is(err, snapshotrequest.ErrBusy) {
		return nil // the node handler tries again
	}
	return err
}

// askAboutTest returns the decision about a test crash. It is empty without a node handler.
func (c *invocation) askAboutTest(s *spool.Spool, heap *capture.Heap) capture.Decision {
	request := &ipc.Request{Meta: *c.meta, Test: true, Heap: heap}
	decision, conn, err := c.send(s, request)
	if conn != nil {
		conn.Close()
	}
	if err != nil {
		return capture.Decision{}
	}
	return *decision
}

// captureSnapshot captures a snapshot like a crash. Its process replaces that of the test crash.
func (c *invocation) captureSnapshot(ctx context.Context, r *capture.Snapshot) error {
	target, err := snapshotrequest.Find(r.ContainerID, snapshotrequest.Resident)
	if err != nil {
		return err
	}
	defer target.Close()
	if err := target.Begin(ctx, corestackOf(c.program)); err != nil {
		return err
	}
	target.Meta.Mode = c.meta.Mode
	target.Meta.Handler = c.meta.Handler
	c.meta = target.Meta
	c.process = target.Process
	return c.capture(func(s *capture.Session, d capture.Decision) spool.Outcome {
		return s.CaptureSnapshot(ctx, d, target.Snapshot, r.Exact)
	})
}
