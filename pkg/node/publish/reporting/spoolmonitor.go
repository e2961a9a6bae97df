// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/metrics"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/util/bytesize"
)

var (
	spoolBytes     = metrics.Gauge("spool_bytes", "Disk space that dumps use on this node, in bytes.")
	spoolFreeBytes = metrics.Gauge("spool_free_bytes",
		"Disk space for further dumps on this node within --spool-size, --min-free and --min-free-inodes, in bytes.")
	spoolEntries = metrics.Gauges("spool_entries",
		"Dumps on this node, by state: incoming (being captured), ready (waiting for the upload), aside (in quarantine, not uploaded).",
		metrics.Label("state", "incoming", "ready", "aside"))
	capturesActive = metrics.Gauge("captures_active", "Dumps that are being captured.")
	copiesHung     = metrics.Gauge("copies_hung",
		"Copies of dumps in pods that timed out, but still wait for a file system that does not respond.")
	kernelDropped = metrics.Counter("kernel_dropped_total",
		"Crashes without a record, because more than --core-pipe-limit processes crashed at once. "+
			"It is a lower bound, because the kernel limits the rate of the log lines that report them.")
)

// metricsInterval is the interval in which gauges are updated.
const metricsInterval = 10 * time.Second

// SpoolMonitor updates the gauges of the spool and the captures. It also reports lost dumps and a
// full spool.
type SpoolMonitor struct {
	Spool    *spool.Spool
	Quota    spool.Quota
	Admitter *admission.Admitter
	Copier   *podcopy.Copier
	Reporter *Reporter
	// NoCopies is true if the node copies no dumps to the spool. A lack of space is then not
	// reported, because Quota applies neither to exits nor to the files in the dump directory.
	NoCopies bool
}

// Run updates the gauges until ctx ends.
func (m SpoolMonitor) Run(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := m.Update(ctx); err != nil {
			klog.FromContext(ctx).Error(err, "Failed to read the disk usage of the dumps on this node; its metrics are outdated")
		}
	}, metricsInterval)
}

// RecoverUnsafe moves the dumps of replaced spools to the current one, and reports them. It retries
// until no such spool is left, or ctx ends. It calls recovered when there are new entries.
func (m SpoolMonitor) RecoverUnsafe(ctx context.Context, recovered func()) {
	_ = wait.PollUntilContextCancel(ctx, metricsInterval, true, func(ctx context.Context) (bool, error) {
		paths, err := spool.Unsafe(m.Spool.Path())
		if m.Spool.CheckReplaced() != nil {
			return false, nil // it can be one of them
		}
		dumps := 0
		for _, path := range paths {
			n, failed := m.Spool.RecoverUnsafe(path)
			dumps += n
			err = errors.Join(err, failed)
		}
		if dumps > 0 || len(paths) > 0 && err == nil {
			m.Reporter.spoolReplaced(ctx, m.Spool.Path(), dumps)
			recovered()
		}
		if err != nil && !errors.Is(err, spool.ErrWriting) {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to recover the dumps of a replaced spool; retrying")
		}
		return err == nil, nil
	})
}

// Update updates the gauges once.
func (m SpoolMonitor) Update(ctx context.Context) error {
	capturesActive.Set(float64(m.Admitter.Active()))
	copiesHung.Set(float64(m.Copier.Hung()))
	return errors.Join(m.countLosses(ctx), m.updateUsage(ctx))
}

// countLosses reports the crashes that have left no entry. It fails if the disk was full before the
// file with their number was created.
func (m SpoolMonitor) countLosses(ctx context.Context) error {
	lost, err := m.Spool.ResetLost()
	if err != nil {
		return err
	}
	m.Reporter.dumpsLost(ctx, lost)
	skipped, err := m.Spool.ResetSkipped()
	if err != nil {
		return err
	}
	kernelDropped.Add(float64(skipped))
	return nil
}

// updateUsage updates the gauges of the spool, and reports if it is full. It writes nothing.
func (m SpoolMonitor) updateUsage(ctx context.Context) error {
	usage, err := m.Spool.Usage()
	if err != nil {
		return err
	}
	for state, list := range map[string]func() ([]string, error){"incoming": m.Spool.Incoming, "ready": m.Spool.Ready, "aside": m.Spool.Quarantined} {
		names, err := list()
		if err != nil {
			return err
		}
		spoolEntries.WithLabelValues(state).Set(float64(len(names)))
	}
	free, err := m.Spool.FreeSpace(m.Quota)
	if err != nil {
		return err
	}
	spoolBytes.Set(float64(usage.Bytes))
	spoolFreeBytes.Set(float64(free.Bytes))
	if full := !free.Entry || free.Bytes < capture.MinSpace; full && !m.NoCopies {
		m.Reporter.spoolFull(ctx, fmt.Sprintf("--min-free and --spool-size leave %s for dumps; %d dumps (%s) wait for their upload in %s",
			bytesize.Phrase(free.Bytes), usage.Entries, bytesize.Phrase(usage.Bytes), m.Spool.Path()))
	}
	return nil
}
