// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"context"

	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/memoryusage"
)

// actualReason returns Exit.ActualReason, and sets SurvivedKills. containerd keeps the reason
// OOMKilled for the whole run after the kill of any process, and loses it if systemd removes the
// cgroup first; see internal/cri/server/events.go there.
func (h *Handler) actualReason(ctx context.Context, e *exits.Exit) string {
	if e.Ending != "" {
		return ""
	}
	switch h.opts.Memory.Kill(e.ID, e.Finished, e.MemoryLimit) {
	case memoryusage.KillRecent:
		return exits.OOMKilled
	case memoryusage.KillInPod:
		if e.Code == exits.Killed && !h.opts.Exits.OthersKilled(ctx, e, e.Finished.Add(-memoryusage.KillTime)) {
			return exits.OOMKilled
		}
	case memoryusage.KillEarlier:
		e.SurvivedKills = true
		// SIGKILL can be a further OOM kill, unless the kubelet had a reason to send it.
		if e.Code != exits.Killed || h.opts.Exits.StopRequested(e) {
			return exits.Error
		}
	case memoryusage.KillOnlyEarlier:
		return exits.Error
	case memoryusage.KillUnknown:
	}
	return ""
}
