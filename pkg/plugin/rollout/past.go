// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/util/duration"
)

// withdrawn reports whether an older version has outlived a version that crashed: after a rollback,
// or because the rollout never ended. The controllers delete the lowest numbers first.
func (w *Workload) withdrawn(crashed *v1alpha1.CrashVersion) bool {
	v := w.Version(crashed.Revision)
	if v == nil {
		v = &Version{}
		v.Created = crashgroup.Began(crashed)
	}
	return slices.ContainsFunc(w.Versions, func(o Version) bool { return o.Created.Before(v.Created) && (o.serves || o.Number > v.Number) })
}

// run is the time for which versions have run with a bug, at least.
type run struct {
	ran time.Duration
	// complete is the part of ran without a canary or a partition: only pods that never became
	// ready can have kept a version from all pods.
	complete time.Duration
}

// sumRuns returns the sum of the runs of the versions that crashed and were not withdrawn.
func (w *Workload) sumRuns(crashed []v1alpha1.CrashVersion) (sum run) {
	runs := map[string]run{} // a revision has an entry for each image
	for _, v := range crashed {
		if r := w.run(&v); !w.withdrawn(&v) && r.ran >= runs[v.Revision].ran {
			runs[v.Revision] = r
		}
	}
	for _, r := range runs {
		sum.ran += r.ran
		sum.complete += r.complete
	}
	return sum
}

// run returns what the pods and the controller prove about a version that crashed. All pods had the
// first version of a workload, because no older one existed.
func (w *Workload) run(crashed *v1alpha1.CrashVersion) (r run) {
	pod := crashgroup.Began(crashed)
	created := pod
	i := slices.IndexFunc(w.Versions, func(v Version) bool { return v.Revision == crashed.Revision })
	if i >= 0 {
		created = w.Versions[i].Created
		r.ran = w.firstRollout(i, crashed)
	}
	isFirst := created.Sub(w.Created).Abs() < time.Minute
	if isFirst && (i < 0 || &w.Versions[i] != w.Current && w.Versions[i].first == w.Versions[i].Number) {
		r.ran = max(r.ran, crashed.LastTime.Sub(created))
	}
	if isFirst || !w.manual {
		r.complete = r.ran
	}
	r.ran = max(r.ran, crashed.FirstTime.Sub(pod))
	return r
}

// firstRollout returns the time from the start of the version with index i to its first crash, or
// to the end of its first rollout. That end is known if the next version directly followed it.
func (w *Workload) firstRollout(i int, crashed *v1alpha1.CrashVersion) (ran time.Duration) {
	v := &w.Versions[i]
	start := v.Created
	if w.manual && !w.isArgo() {
		start = duration.Later(start, crashgroup.Began(crashed))
	}
	if v.Started.Sub(v.Created).Abs() < time.Hour { // its only rollout
		ran = crashed.FirstTime.Sub(start)
	}
	// Argo aborts a rollout without a trace.
	if i+1 < len(w.Versions) && w.Versions[i+1].first == v.first+1 && (!w.isArgo() || v.Revision == w.stable && v != w.Current) {
		ran = max(ran, w.Versions[i+1].Created.Sub(start))
	}
	return ran
}
