// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/pod/identity"
)

// This file has the rules for hourly limits in "Refused files" of docs/reference/volumes.md.

// lastTry is the attempt with the whole hourly limits that the newest refused dump of a run gets
// when that run ends. It is not saved: after a restart, the first retry finds the run again.
type lastTry struct {
	// awaited is the newest dump that was refused while its run continued, or zero.
	awaited pastDump
	// version is the dump for which the attempt is due, or "".
	version string
}

// isSpare reports whether a dump can use only half of the hourly limits.
func (w *watch) isSpare(h *history, d pastDump) bool {
	if d.Refused.IsHourly() {
		return d.Version != h.lastTry.version
	}
	return d.Format.Kind() == v1alpha1.KindFile && w.runState(d.Time) == identity.RunContinues
}

// retriesLast returns the new dumps, and then the retries, newest first. Its argument must be
// sorted oldest first.
func (h *history) retriesLast(dumps []*dumpdir.VolumeFile) []*dumpdir.VolumeFile {
	var first, retries []*dumpdir.VolumeFile
	for _, d := range dumps {
		if i := h.index(d.Version()); i >= 0 && h.Dumps[i].Refused.IsHourly() {
			retries = slices.Insert(retries, 0, d)
		} else {
			first = append(first, d)
		}
	}
	return append(first, retries...)
}

// planRetries updates the retries after an attempt to collect d. If an hourly limit has refused d,
// the older dumps at that limit also wait until retry, so that d is tried first in the next hour.
func (w *watch) planRetries(h *history, d pastDump, retry time.Time) {
	if h.lastTry.version == d.Version {
		h.lastTry.version = ""
	}
	if !d.Refused.IsHourly() {
		return
	}
	for _, other := range h.Dumps {
		sameLimit := other.Refused == d.Refused && other.Format == d.Format
		if sameLimit && other.Time.Before(d.Time) && other.Version != h.lastTry.version {
			w.volume.Retry(other.Version, retry)
		}
	}
	if d.Time.After(h.lastTry.awaited.Time) && w.runState(d.Time) == identity.RunContinues {
		h.lastTry.awaited = d
	}
}

// checkEndOfRun makes the last attempt due if the awaited run no longer continues.
func (w *watch) checkEndOfRun(h *history) {
	awaited := h.lastTry.awaited
	if awaited.Version == "" {
		return
	}
	for _, d := range slices.Backward(h.Dumps) { // the pod can have removed the awaited one
		if d.Run.ID != awaited.Run.ID || !d.Refused.IsHourly() || !w.volume.Has(d.Version) {
			continue
		}
		if w.runState(awaited.Time) != identity.RunContinues {
			h.lastTry = lastTry{version: d.Version}
			w.volume.Retry(d.Version, time.Now())
		}
		return
	}
	h.lastTry.awaited = pastDump{}
}
