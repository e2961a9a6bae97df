// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
)

// period is the time in which a version ran, as far as it is known.
type period struct {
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
	groups     []*v1alpha1.CrashGroup
	periods    []*period // sorted by start
	index      map[ID]int
	namesakes  map[string]int      // the number of versions with each result of baseName
	fieldNames map[string][]string // results of fieldNamesOf
	now        time.Time
}

// New returns the timeline of a workload with all its crash groups. w is nil if only the crashes
// are known.
func New(w *Workload, groups []*v1alpha1.CrashGroup, now time.Time) *Timeline {
	t := &Timeline{
		Workload: cmp.Or(w, &Workload{}), groups: groups, index: map[ID]int{}, fieldNames: map[string][]string{},
		now: now,
	}
	periods := map[ID]*period{}
	for _, g := range groups {
		for _, v := range g.Status.Versions {
			addPeriod(periods, &v, Began(&v), v.LastTime.Time)
		}
	}
	for _, v := range t.Versions {
		version := &v1alpha1.CrashVersion{Image: v.Image, Version: v.Label, Revision: v.Revision}
		p := addPeriod(periods, version, v.Created, v.Created)
		p.exact = true
		p.Version = v
	}
	t.periods = slices.SortedFunc(maps.Values(periods), func(a, b *period) int {
		return cmp.Or(a.start.Compare(b.start), Compare(a.id, b.id))
	})
	var seen time.Time // of older versions
	for i, p := range t.periods {
		t.index[p.id] = i
		p.after = p.start
		if !p.exact {
			p.Version = Version{Revision: p.id.revision, Created: p.start}
		}
		if !p.exact && i > 0 {
			p.after = duration.Earlier(p.start, seen)
		}
		seen = duration.Later(seen, p.seen)
	}
	t.countNames()
	return t
}

// indexOf returns the index of the period of a version that crashed.
func (t *Timeline) indexOf(v *v1alpha1.CrashVersion) int { return t.index[IDOf(v).Rollout()] }

// addPeriod adds the information that a version ran from start until seen.
func addPeriod(periods map[ID]*period, v *v1alpha1.CrashVersion, start, seen time.Time) *period {
	id := IDOf(v).Rollout()
	p := periods[id]
	if p == nil {
		p = &period{id: id, images: map[string]v1alpha1.CrashVersion{}, start: start, seen: seen}
		periods[id] = p
	}
	p.start = duration.Earlier(p.start, start)
	p.seen = duration.Later(p.seen, seen)
	p.label = max(p.label, v.Version)
	repository := Repository(v.Image)
	if known, ok := p.images[repository]; !ok || Compare(IDOf(v), IDOf(&known)) > 0 {
		p.images[repository] = *v
	}
	return p
}

// ranAlone returns for how long version i is known to have run since a time, without older
// versions. For example, the newest version starts at 10:00, and the one before it is last seen at
// 10:05. At 11:00, the newest one has run alone for 55 minutes.
func (t *Timeline) ranAlone(i int, since time.Time) time.Duration {
	p := t.periods[i]
	since = duration.Later(since, p.start)
	replaced := true // all older versions
	for _, old := range t.periods[:i] {
		if old.seen.After(since) {
			since = old.seen
			replaced = false
		}
	}
	switch {
	case i == len(t.periods)-1:
		return t.now.Sub(since)
	case replaced && t.periods[i+1].exact:
		return t.periods[i+1].start.Sub(since)
	}
	return p.seen.Sub(since)
}
