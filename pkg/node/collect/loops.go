// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"context"
	"slices"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/pod/identity"
)

// This file has the rules for crash loops in docs/reference/volumes.md.

// isOnly reports whether a dump is known to be the only one of its format from the start of its run
// until a time.
func (h *history) isOnly(d pastDump, until time.Time) bool {
	return d.Run.Started.After(h.Since) && !slices.ContainsFunc(h.Dumps, func(other pastDump) bool {
		inRun := !other.Time.Before(d.Run.Started) && !other.Time.After(until)
		return inRun && other.Format == d.Format && other.Version != d.Version
	})
}

// location returns the crash location of a dump for the limit for repeats, or "" if that limit does
// not apply. It applies to the first heap dump of each run after a restart. Further dumps of a run
// are probably requests of a user, and the stack of a core is not known yet.
func (h *history) location(d pastDump) string {
	if d.Format.Kind() == v1alpha1.KindHeapDump && d.Run.Restarted && h.isOnly(d, d.Time) {
		return string(d.Format)
	}
	return ""
}

// isSurplus reports whether a refused dump must leave its volume, because the refused dump of a
// later run waits there in its place.
func (h *history) isSurplus(d pastDump, v *dumpdir.Volume) bool {
	if !d.Replaceable || !v.Has(d.Version) {
		return false
	}
	later := slices.DeleteFunc(slices.Clone(h.last(maxRecent)), func(other pastDump) bool {
		return other.Format != d.Format || other.Run.ID == d.Run.ID || !other.Run.Started.After(d.Time)
	})
	replaces := func(other pastDump) bool {
		worse := other.Flawed && !d.Flawed
		return other.Refused.RetryAfter() > 0 && v.Has(other.Version) && !worse
	}
	if !slices.ContainsFunc(later, replaces) {
		return false
	}
	ended := later[0].Run.Started
	return v.HandledUntil(ended) && h.isOnly(d, ended)
}

// removeSurplus removes the refused dumps that those of later runs replace.
func (w *watch) removeSurplus(ctx context.Context, r *identity.VolumeRequest) {
	for _, d := range w.history.last(maxRecent) {
		if !w.history.isSurplus(d, w.volume) {
			continue
		}
		d.Replaceable = false // after an error, until its next refusal
		w.history.update(d)
		log := klog.FromContext(ctx).WithValues("namespace", r.Pod.Namespace, "pod", r.Pod.Pod, "path", w.volume.Name(d.Version))
		if err := w.volume.Remove(d.Version); err != nil {
			log.Error(err, "[coredump] Failed to remove a refused dump of a crash loop from its volume")
		} else {
			log.Info("[coredump] Removed a refused dump of a crash loop from its volume, because a later run has another")
		}
	}
}
