// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

// collectedCore is the entry of a core file from an emptyDir. It implements corequeue.File, and
// needs only two of the steps. Heap dumps and other snapshots from there have no exit to wait for,
// and take all steps.
type collectedCore struct {
	*dump
	// finished is the time at which the process finished the file, and ready the end of the copy.
	finished, ready time.Time
}

// loadCollected returns nil unless an entry is finished and contains such a core, and wanted
// accepts the entry and the outline of its crash.
func (h *Handler) loadCollected(
	ctx context.Context, name string, wanted func(*spool.Entry, *publish.Crash) bool,
) (c *collectedCore, err error) {
	err = h.withEntry(name, func(e *spool.Entry) (err error) {
		j := &job{entry: e, attempt: h.opts.Resolver.Resolve}
		if j.Crash, err = publish.LoadOutline(e); err != nil || !j.Meta.IsCrashFromVolume() || !wanted(e, j.Crash) {
			return err
		}
		outcome, err := os.Stat(filepath.Join(h.opts.Spool.ReadyPath(), name, spool.OutcomeFile))
		if err != nil {
			return err
		}
		if err := h.identify(ctx, j); err != nil {
			return err
		}
		if err := h.identifyCluster(ctx, j); err != nil {
			return err
		}
		c = &collectedCore{&dump{opts: &h.opts, name: name}, j.Time(), outcome.ModTime()}
		c.result.Store(&result{container: j.Container, clusterUID: j.ClusterUID})
		return nil
	})
	return c, err
}

// Changed returns the end of the copy.
func (c *collectedCore) Changed() time.Time { return c.ready }

// Hold returns false, because only the upload removes an entry.
func (*collectedCore) Hold() bool { return false }
