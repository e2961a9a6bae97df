// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"strconv"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cluster"
)

// printed contains the state of the core with which --watch has printed each crash.
type printed map[string]v1alpha1.CoreState

func keyOf(r cluster.Record) string { return r.Namespace + "/" + r.Name }

// add reports whether a crash needs a row: it is new, or the upload of its core has ended. Other
// changes only mean that gc has removed a part of the crash.
func (p printed) add(r cluster.Record) bool {
	before, known := p[keyOf(r)]
	state := r.Status.Core.State
	uploadEnded := before == v1alpha1.CorePending || state == v1alpha1.CoreStored
	progress := state != before && uploadEnded
	if known && !progress {
		return false
	}
	p[keyOf(r)] = state
	return true
}

// cutoff describes the records that a list of the newest ones has left out. The zero value stands
// for a complete list.
type cutoff struct {
	oldest     time.Time // of the listed crashes
	lastStored int64
}

// cutoffOf requires at least one record.
func cutoffOf(newest []cluster.Record) cutoff {
	c := cutoff{oldest: newest[len(newest)-1].Spec.Process.Time.Time}
	for _, r := range newest {
		c.lastStored = max(c.lastStored, stored(r))
	}
	return c
}

// leftOut reports whether a record of a later list is old, and was already stored at the first one.
// A node can store an old crash at any time.
func (c cutoff) leftOut(r cluster.Record) bool {
	return !r.Spec.Process.Time.After(c.oldest) && stored(r) < c.lastStored
}

// stored returns when a listed record was stored, or 0; see storage.Object.ResourceVersion.
func stored(r cluster.Record) int64 {
	version := r.ResourceVersion
	if r.Dump != nil {
		version = r.Dump.ResourceVersion
	}
	n, _ := strconv.ParseInt(version, 10, 64)
	return n
}
