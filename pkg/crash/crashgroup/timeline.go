// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
)

// KnownVersion is a version of a workload that the cluster knows: the pod template of a ReplicaSet
// or a ControllerRevision.
type KnownVersion struct {
	// Revision is the label of the pods that identifies the version; see v1alpha1.CrashVersion.
	Revision string
	// Image is the image of the first container.
	Image string
	// Label is the label app.kubernetes.io/version of the pods.
	Label string
	// Created is the time of the first rollout of the version. A rollback does not change it.
	Created time.Time
	// Number increases with each rollout, also if the version is an old one. 0 means unknown.
	Number int64
	// Started is the beginning of its last rollout, or the zero time if that is unknown.
	Started time.Time
	// Running reports whether pods of the version exist. If Uncertain is true, they may have
	// another version.
	Running, Uncertain bool
}

// run is the time in which a version ran, as far as it is known.
type run struct {
	version version // see version.rollout
	label   string  // app.kubernetes.io/version
	// images contains the images of its containers by their repositories.
	images map[string]v1alpha1.CrashVersion
	// The version began to run between after and start. seen is the last time at which it is known
	// to have run.
	after, start, seen time.Time
	// exact is true if the cluster knows the start, and running if it has pods.
	exact, running bool
	// number and restarted describe its last rollout; see KnownVersion.
	number    int64
	restarted time.Time
}

// timeline contains the versions of a workload, and when they ran.
type timeline struct {
	runs      []*run // sorted by start
	index     map[version]int
	names     map[string][]string // results of namesOf
	from, now time.Time
	uncertain bool // it is unknown which versions have pods
}

func newTimeline(groups []*v1alpha1.CrashGroup, known []KnownVersion, from, now time.Time) *timeline {
	runs := map[version]*run{}
	for _, g := range groups {
		for _, v := range g.Status.Versions {
			addRun(runs, &v, Began(&v), v.LastTime.Time)
		}
	}
	for _, v := range known {
		r := addRun(runs, &v1alpha1.CrashVersion{Image: v.Image, Version: v.Label, Revision: v.Revision}, v.Created, v.Created)
		r.exact = true
		r.running = v.Running
		r.number = v.Number
		r.restarted = v.Started
	}
	t := &timeline{index: map[version]int{}, names: map[string][]string{}, from: from, now: now}
	t.uncertain = slices.ContainsFunc(known, func(v KnownVersion) bool { return v.Uncertain })
	t.runs = slices.SortedFunc(maps.Values(runs), func(a, b *run) int {
		return cmp.Or(a.start.Compare(b.start), compareVersions(a.version, b.version))
	})
	var seen time.Time // of older versions
	for i, r := range t.runs {
		t.index[r.version] = i
		r.after = r.start
		if !r.exact && i > 0 {
			r.after = duration.Earlier(r.start, seen)
		}
		seen = duration.Later(seen, r.seen)
	}
	return t
}

// addRun adds the information that a version ran from start until seen.
func addRun(runs map[version]*run, v *v1alpha1.CrashVersion, start, seen time.Time) *run {
	id := versionOf(v).rollout()
	r := runs[id]
	if r == nil {
		r = &run{version: id, images: map[string]v1alpha1.CrashVersion{}, start: start, seen: seen}
		runs[id] = r
	}
	r.start = duration.Earlier(r.start, start)
	r.seen = duration.Later(r.seen, seen)
	r.label = max(r.label, v.Version)
	repository := repository(v.Image)
	if known, ok := r.images[repository]; !ok || compareVersions(versionOf(v), versionOf(&known)) > 0 {
		r.images[repository] = *v
	}
	return r
}

// time returns for how long version i is known to have run since a time, without older versions.
func (t *timeline) time(i int, since time.Time) time.Duration {
	r := t.runs[i]
	since = duration.Later(since, duration.Later(t.from, r.start))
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
