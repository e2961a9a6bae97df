// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package socket

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/snapshotrequest"
	"example.io/coredump/pkg/node/linux/osthread"
	"example.io/coredump/pkg/node/spool"
)

// Snapshot captures a snapshot, as corepipe does in mode pipe. It returns an error if the snapshot
// has no entry in the spool.
func (c *Capturer) Snapshot(ctx context.Context, r *capture.Snapshot) error {
	started := time.Now()
	target, err := c.find(r.ContainerID, snapshotrequest.Resident)
	if err != nil {
		return err
	}
	defer target.Close()
	if err := target.Begin(ctx, c.RunCorestack); err != nil {
		return err
	}
	target.Meta.Mode = spool.ModeSocket
	target.Meta.Handler = c.Config.Version
	session := &capture.Session{Config: c.Config, Process: target.Process, Started: started}
	return c.withDecision(ctx, session, target.Meta, func(decision capture.Decision) error {
		if decision.Action == capture.Forward {
			return errors.Join(errors.New(spool.ReasonOptedOut.Text()), session.Entry.Discard())
		}
		return session.Entry.Finish(session.CaptureSnapshot(ctx, decision, target.Snapshot, r.Exact))
	})
}

// ReadHeap reads the heap profile of a container, as corepipe does in mode pipe.
func (c *Capturer) ReadHeap(ctx context.Context, containerID string) *capture.Heap {
	return snapshotrequest.ReadHeap(ctx, containerID, c.find, c.RunCorestack)
}

// find calls snapshotrequest.Find in the cgroup namespace of the host.
func (c *Capturer) find(containerID string, by snapshotrequest.Measure) (target *snapshotrequest.Target, err error) {
	find := func() { target, err = snapshotrequest.Find(containerID, by) }
	if err := osthread.InCgroupNamespace(c.Namespaces, find); err != nil {
		return nil, fmt.Errorf("find the process: %w", err)
	}
	return target, err
}
