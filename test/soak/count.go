// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// ledger contains the crashes of a round that have ended.
type ledger []*crash

// find returns the crash of a pod at a time, or nil.
func (l ledger) find(pod string, at metav1.Time) *crash {
	i := slices.IndexFunc(l, func(c *crash) bool { return c.pod == pod && c.from <= at.Unix() && at.Unix() <= c.to })
	if i < 0 {
		return nil
	}
	return l[i]
}

// checkCounts returns an error for each crash that the objects do not count exactly once, unless it
// may be lost. It also returns one if the groups have another sum.
func (l ledger) checkCounts(objects []v1alpha1.PodCrash, groups []v1alpha1.CrashGroup) error {
	var errs []error
	var inObjects, inGroups int64
	counted := map[*crash][]string{}
	for _, o := range objects {
		times := []metav1.Time{o.Spec.Process.Time}
		if o.Status.Repeats != nil {
			times = append(times, o.Status.Repeats.Times...)
		}
		if o.Count() != int64(len(times)) {
			errs = append(errs, fmt.Errorf("%s counts %d crashes, want %d: one for each of its times", o.Name, o.Count(), len(times)))
		}
		inObjects += o.Count()
		for _, at := range times {
			c := l.find(o.Spec.PodName, at)
			if c == nil {
				errs = append(errs, fmt.Errorf("%s counts a crash at %s, want none: its pod did not crash then", o.Name, at.UTC().Format(time.TimeOnly)))
			}
			counted[c] = append(counted[c], o.Name)
		}
	}
	for _, c := range l {
		if names := counted[c]; len(names) > 1 {
			errs = append(errs, fmt.Errorf("%s is counted %d times, want once: %v", c, len(names), names))
		} else if len(names) == 0 && c.fate != killedEarly {
			errs = append(errs, fmt.Errorf("%s is lost, want a PodCrash that counts it", c))
		}
	}
	for _, g := range groups {
		inGroups += g.Status.Count
	}
	if inGroups != inObjects {
		errs = append(errs, fmt.Errorf("the groups count %d crashes, want %d as in the list of crashes", inGroups, inObjects))
	}
	return errors.Join(errs...)
}

// checkCores returns an error for each object with a core state that the dumps do not confirm.
// It also returns one for each crash that has no complete dump, and no reason for that.
func (l ledger) checkCores(objects []v1alpha1.PodCrash, dumps []v1alpha1.CoreDump) error {
	var errs []error
	byCrash := map[*crash]*v1alpha1.CoreDump{}
	for i, d := range dumps {
		c := l.find(d.Spec.PodName, d.Spec.Process.Time)
		if c == nil || byCrash[c] != nil || d.Spec.Process.HostPID != int64(c.pid) {
			errs = append(errs, fmt.Errorf("dump %s has PID %d, want the only dump of %v", d.Name, d.Spec.Process.HostPID, c))
		}
		byCrash[c] = &dumps[i]
	}
	for _, o := range objects {
		c := l.find(o.Spec.PodName, o.Spec.Process.Time)
		want := v1alpha1.CoreMissing
		if byCrash[c] != nil {
			want = v1alpha1.CoreStored
		}
		if o.Status.Core.State != want {
			errs = append(errs, fmt.Errorf("%v has the core %+v in %s, want %s as in the list of dumps", c, o.Status.Core, o.Name, want))
		}
	}
	for _, c := range l {
		switch d := byCrash[c]; {
		case c.fate != undisturbed, c.lackedSpace:
		case d == nil && c.pod != limitedPod:
			errs = append(errs, fmt.Errorf("%s has no dump, want a complete one", c))
		case d != nil && d.Status.Truncated:
			errs = append(errs, fmt.Errorf("%s has a truncated dump, want a complete one: %s", c, d.Status.TruncatedReason))
		}
	}
	return errors.Join(errs...)
}
