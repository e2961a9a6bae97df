// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/spool"
)

// linkSnapshot saves the last snapshot of each run of a container, and adds it to the exit of that
// run. After a failed probe, only the snapshot shows why the program did not respond.
func (h *Handler) linkSnapshot(ctx context.Context, j *job) error {
	if j.Exit != nil {
		j.LastSnapshot = h.opts.Exits.LastSnapshot(j.Exit.ContainerID)
		return nil
	}
	id, err := cgroup.Parse(j.Meta.Cgroup)
	if h.opts.Exits == nil || !j.Meta.Snapshot || err != nil || j.Name() == "" || j.Suppressed() == spool.ReasonOptedOut {
		return nil
	}
	snapshot := exits.Snapshot{Name: j.Name(), Time: j.Time()}
	if s := j.PodCrash().Status.Summary; s != nil {
		snapshot.Hang = s.Hang
		snapshot.HangTitle = s.HangTitle
		if crash.NamesBug(crash.SummaryCause(s)) {
			snapshot.Location = text.CrashedIn(s)
		}
	}
	if err := h.opts.Exits.AddSnapshot(id.ContainerID, snapshot); err != nil {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to save a snapshot; the crash of its container may not name it", "dump", j.Entry)
	}
	return nil
}
