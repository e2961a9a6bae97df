// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/health"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/pod/memoryusage"
	"example.io/coredump/pkg/node/publish/crashrecord"
	"example.io/coredump/pkg/node/publish/reporting"
	"example.io/coredump/pkg/node/spool"
)

// openExits returns the watcher of failed containers, or nil if they are not recorded. It also
// returns the spool as the recorder must use it.
func (o *options) openExits(s *spool.Spool, p *pods, m *memory) (*exits.Watcher, crashrecord.Spool, error) {
	if !o.exits {
		return nil, s, exits.RemoveLedger(s)
	}
	ledger, err := exits.OpenLedger(s)
	if err != nil {
		return nil, nil, err
	}
	if m.ledger != nil {
		ledger.Continue(m.ledger)
	}
	m.ledger = ledger
	w := exits.NewWatcher(identity.Lifecycle{CRI: p.CRI, Kubernetes: p.Kubernetes}, ledger)
	w.LogDir = o.context.Logs.Root
	w.DockerLogDir = o.context.Logs.Docker
	w.KeepsText = o.exitLogs
	return w, ledger, nil
}

// newRuntimeCheck returns the observer of the container runtime, which exits need.
func (o *options) newRuntimeCheck(p *pods, reporter *reporting.Reporter) *health.Runtime {
	lacksDockerLogs := o.context.Logs.Enabled() && o.context.Logs.Docker == ""
	return &health.Runtime{Missing: reporter.RuntimeMissing, Check: func(ctx context.Context) error {
		if lacksDockerLogs && p.CRI.IsDocker() {
			reporter.DockerLogsUnreadable(ctx)
		}
		return p.CRI.Check(ctx)
	}}
}

// newSampler returns the sampler for the memory of containers, or nil if there is none.
func (o *options) newSampler(ctx context.Context, w *exits.Watcher) *memoryusage.Sampler {
	if w == nil || o.cgroupRoot == "" {
		return nil
	}
	s, err := memoryusage.New(o.cgroupRoot, func() (ids []cgroup.ID) {
		for _, c := range w.Running() {
			ids = append(ids, c.ID)
		}
		return ids
	})
	if err != nil {
		klog.FromContext(ctx).Info("Failed to open --cgroup-root; recording OOM kills without the memory before them", "err", err)
	}
	w.Memory = s
	return s
}
