// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package timeline

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
)

// run is the time in which a version ran, as far as it is known.
type run struct {
	// Version has only Revision and an estimate of Created, unless exact is true: the cluster knows
	// it.
	Version
	exact bool
	id    ID     // see ID.Rollout
	label string // app.kubernetes.io/version
	// images contains the images of its containers by their repositories.
	images map[string]v1alpha1.CrashVersion
	// The version began to run between after and start. seen is the last time at which it is known
	// to have run.
	after, start, seen time.Time
}

// Timeline contains the versions of a workload, and when they ran. Its methods accept only the
// groups from which it was built. It is not safe for concurrent use.
type Timeline struct {
	*Workload
	runs       []*run // sorted by start
	index      map[ID]int
	namesakes  map[string]int      // the number of versions with each result of baseName
	fieldNames map[string][]string // results of fieldNamesOf
	now        time.Time
}

// New returns the timeline of a workload with all its crash groups. w is nil if only the crashes
// are known.
func New(w *Workload, groups []*v1alpha1.CrashGroup, now time.Time) *Timeline {
	t := &Timeline{Workload: cmp.Or(w, &Workload{}), index: map[ID]int{}, fieldNames: map[string][]string{}, now: now}
	runs := map[ID]*run{}
	for _, g := range groups {
		for _, v := range g.Status.Versions {
			addRun(runs, &v, Began(&v), v.LastTime.Time)
		}
	}
	for _, v := range t.Versions {
		r := addRun(runs, &v1alpha1.CrashVersion{Image: v.Image, Version: v.Label, Revision: v.Revision}, v.Created, v.Created)
		r.exact = true
		r.Version = v
	}
	t.runs = slices.SortedFunc(maps.Values(runs), func(a, b *run) int {
		return cmp.Or(a.start.Compare(b.start), Compare(a.id, b.id))
	})
	var seen time.Time // of older versions
	for i, r := range t.runs {
		t.index[r.id] = i
		r.after = r.start
		if !r.exact {
			r.Version = Version{Revision: r.id.revision, Created: r.start}
		}
		if !r.exact && i > 0 {
			r.after = duration.Earlier(r.start, seen)
		}
		seen = duration.Later(seen, r.seen)
	}
	t.countNames()
	return t
}

// indexOf returns the index of the run of a version that crashed.
func (t *Timeline) indexOf(v *v1alpha1.CrashVersion) int { return t.index[IDOf(v).Rollout()] }

// addRun adds the information that a version ran from start until seen.
func addRun(runs map[ID]*run, v *v1alpha1.CrashVersion, start, seen time.Time) *run {
	id := IDOf(v).Rollout()
	r := runs[id]
	if r == nil {
		r = &run{id: id, images: map[string]v1alpha1.CrashVersion{}, start: start, seen: seen}
		runs[id] = r
	}
	r.start = duration.Earlier(r.start, start)
	r.seen = duration.Later(r.seen, seen)
	r.label = max(r.label, v.Version)
	repository := Repository(v.Image)
	if known, ok := r.images[repository]; !ok || Compare(IDOf(v), IDOf(&known)) > 0 {
		r.images[repository] = *v
	}
	return r
}

// time returns for how long version i is known to have run since a time, without older versions.
func (t *Timeline) time(i int, since time.Time) time.Duration {
	r := t.runs[i]
	since = duration.Later(since, r.start)
	replaced := true // all older versions
	for _, old := range t.runs[:i] {
		if old.seen.After(since) {
			since = old.seen
			replaced = false
		}
	}
	switch {
	case i == len(t.runs)-1:
		return t.now.Sub(since)
	case replaced && t.runs[i+1].exact:
		return t.runs[i+1].start.Sub(since)
	}
	return r.seen.Sub(since)
}
