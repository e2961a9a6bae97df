// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"context"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
)

// minWorkerCrashes is the number of recent crashes from which processes keep crashing.
const minWorkerCrashes = 3

// busyGroups returns the groups of a workload that keep crashing, the one that crashed last first.
func (r *reader) busyGroups(w *workload) []*v1alpha1.CrashGroup {
	busy := filter(r.groupsOf(w), func(g *v1alpha1.CrashGroup) bool {
		return g.Status.Count >= minWorkerCrashes && r.isRecent(g.Status.LastTime.Time, &g.Status)
	})
	slices.SortFunc(busy, crashgroup.NewestFirst)
	return busy
}

// checkWorkers lets a workload fail if the crashes of its first busy group happen in containers
// that still run, or if the kubelet has dropped their last end. The status of their pods does not
// show them. A probe can crash every second, so it must not hide the workers of another program.
func (r *reader) checkWorkers(ctx context.Context, w *workload) {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	groups := r.busyGroups(w)
	g := groups[0]
	crashes, err := r.GroupCrashes(ctx, g)
	w.unchecked = r.Failed(cluster.PartRecords, err)
	if i := slices.IndexFunc(crashes, func(c v1alpha1.PodCrash) bool { return w.lacksEndOf(&c) }); i >= 0 {
		f := finding{status: Failing, since: g.Status.FirstTime.Time, pod: w.finding.pod, run: w.finding.run}
		f.record = cmp.Or(r.Pair(ctx, &crashes[i]).Lead().DeepCopy(), &crashes[i])
		if f.entered() {
			f.reason = "a " + cli.Line(explain.Entered(f.record, "has crashed"))
		}
		w.Since = nil
		w.set(f)
		return
	}
	f := r.assessGroup(w, g, crashes)
	other := slices.IndexFunc(groups, func(o *v1alpha1.CrashGroup) bool { return o.Spec.Program != g.Spec.Program })
	if f.record != nil && other >= 0 {
		workers, probe := f, r.readGroup(ctx, w, groups[other])
		if workers.entered() {
			workers, probe = probe, workers
		}
		if workers.record != nil && !workers.entered() && probe.entered() {
			f = workers
			f.note = probe.probeNote()
		}
	}
	if f.record != nil {
		w.set(f)
	}
}

// noteProbe notes the crashes of a probe, hook or exec for a workload that fails without a crash.
// They can be the reason why it is not ready.
func (r *reader) noteProbe(ctx context.Context, w *workload) {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	if groups := r.busyGroups(w); len(groups) > 0 {
		if f := r.readGroup(ctx, w, groups[0]); f.entered() {
			w.Notes = append(w.Notes, f.probeNote())
		}
	}
}

// readGroup reads the records of a group, and returns the result of assessGroup.
func (r *reader) readGroup(ctx context.Context, w *workload, g *v1alpha1.CrashGroup) finding {
	crashes, err := r.GroupCrashes(ctx, g)
	r.Failed(cluster.PartRecords, err)
	return r.assessGroup(w, g, crashes)
}

// assessGroup returns the finding about the recent crashes of a group in containers that still run.
// It is zero if they are too few. crashes are the group's records, newest first. A record without
// the field entered counts for the workers.
func (r *reader) assessGroup(w *workload, g *v1alpha1.CrashGroup, crashes []v1alpha1.PodCrash) finding {
	var workers, entered tally
	for i := range crashes {
		switch c := &crashes[i]; {
		case runningPod(w.pods, c) == nil, !r.isRecent(c.LastTime(), &g.Status):
		case c.Spec.Process.Entered:
			entered.add(c)
		default:
			workers.add(c)
		}
	}
	failing := func(reason string, c *v1alpha1.PodCrash) finding {
		p := runningPod(w.pods, c)
		return finding{status: Failing, reason: reason, since: g.Status.FirstTime.Time, pod: p, record: c}
	}
	switch {
	case workers.count >= minWorkerCrashes:
		return failing("its workers keep crashing", workers.newest)
	case entered.count >= minWorkerCrashes:
		return failing("a "+keepsCrashing(entered.newest), entered.newest)
	case workers.count+entered.count >= minWorkerCrashes:
		return failing("its processes keep crashing", workers.newest)
	}
	return finding{}
}

// tally counts the crashes of records that are added newest first.
type tally struct {
	count  int64
	newest *v1alpha1.PodCrash
}

func (t *tally) add(c *v1alpha1.PodCrash) {
	t.count += c.Count()
	t.newest = cmp.Or(t.newest, c)
}

// entered reports whether the record of a finding is a crash of a probe, hook or exec.
func (f *finding) entered() bool { return f.record != nil && f.record.Spec.Process.Entered }

// probeNote returns the note about a crashing probe, hook or exec. f.entered must be true.
func (f *finding) probeNote() string {
	return "A " + keepsCrashing(f.record) + ": " + cli.Line(explain.Title(f.record))
}

// keepsCrashing returns explain.Entered for repeated crashes, safe for a terminal.
func keepsCrashing(c *v1alpha1.PodCrash) string {
	return cli.Line(explain.Entered(c, "keeps crashing"))
}
