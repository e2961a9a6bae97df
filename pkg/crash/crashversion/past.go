// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
)

// use is the time for which versions have run with a bug, at least.
type use struct {
	ran time.Duration
	// longest is the largest part of ran that a single version has.
	longest time.Duration
	// complete is the part of ran without a canary or a partition: only pods that never became
	// ready can have kept a version from all pods.
	complete time.Duration
}

// sumRuns returns the sum of the runs of the versions that crashed and were not withdrawn.
func (t *Timeline) sumRuns(crashed []v1alpha1.CrashVersion) (sum use) {
	runs := map[string]use{} // a revision has an entry for each image
	for _, v := range crashed {
		if r := t.useOf(&v); !t.withdrawn(&v) && r.ran >= runs[v.Revision].ran {
			runs[v.Revision] = r
		}
	}
	for _, r := range runs {
		sum.ran += r.ran
		sum.longest = max(sum.longest, r.ran)
		sum.complete += r.complete
	}
	return sum
}

// useOf returns what the pods and the controller prove about a version that crashed. All pods had
// the first version of a workload, because no older one existed.
func (t *Timeline) useOf(crashed *v1alpha1.CrashVersion) (r use) {
	pod := Began(crashed)
	created := pod
	i := slices.IndexFunc(t.Versions, func(v Version) bool { return v.Revision == crashed.Revision })
	if i >= 0 {
		created = t.Versions[i].Created
		r.ran = t.firstRollout(i, crashed)
	}
	isFirst := created.Sub(t.Created).Abs() < time.Minute
	ranOnce := i >= 0 && &t.Versions[i] != t.Current && t.Versions[i].First == t.Versions[i].Number
	retired := i < 0 || ranOnce
	if isFirst && retired {
		r.ran = max(r.ran, crashed.LastTime.Sub(created))
	}
	if isFirst || !t.Manual {
		r.complete = r.ran
	}
	r.ran = max(r.ran, crashed.FirstTime.Sub(pod))
	return r
}

// firstRollout returns the time from the start of the version with index i to its first crash, or
// to the end of its first rollout. That end is known if the next version directly followed it.
func (t *Timeline) firstRollout(i int, crashed *v1alpha1.CrashVersion) (ran time.Duration) {
	v := &t.Versions[i]
	start := v.Created
	if t.Manual && !t.Argo {
		start = duration.Later(start, Began(crashed))
	}
	if v.Started.Sub(v.Created).Abs() < time.Hour { // its only rollout
		ran = crashed.FirstTime.Sub(start)
	}
	wasPromoted := v.Revision == t.Stable && v != t.Current
	mayBeAborted := t.Argo && !wasPromoted // which leaves no trace
	if i+1 < len(t.Versions) && t.Versions[i+1].First == v.First+1 && !mayBeAborted {
		end := t.Versions[i+1].Created
		if t.mayHaveStopped(v, crashed) {
			end = duration.Earlier(end, t.periods[t.indexOf(crashed)].seen)
		}
		ran = max(ran, end.Sub(start))
	}
	return ran
}

// mayHaveStopped reports whether a version can have lost its pods long before the next rollout. If
// the controller does not say so, a crash loop suggests it: with pods, the loop would continue.
func (t *Timeline) mayHaveStopped(v *Version, crashed *v1alpha1.CrashVersion) bool {
	if v.Desired != nil {
		return *v.Desired == 0
	}
	return !v.Running && crashed.Count >= LoopFailures*int64(max(t.Pods, 1)) && meanTime(crashed) < loop
}

// meanTime returns the mean time between the crashes of a version, from its first to its last one.
func meanTime(v *v1alpha1.CrashVersion) time.Duration {
	return v.LastTime.Sub(v.FirstTime.Time) / time.Duration(max(v.Count, 1))
}
