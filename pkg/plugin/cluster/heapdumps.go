// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/explain"
)

const (
	// recentRecords is the number of records of a pod in which the dumps of a run are searched.
	recentRecords = 20
	// maxSkippedFiles limits the collected files that a search for other records skips.
	maxSkippedFiles = 100
)

// recentDumps returns the dumps and files among the newest records of the pod of a crash, newest
// first, even before their upload.
func (s *Session) recentDumps(ctx context.Context, c *v1alpha1.PodCrash) (dumps []Record, err error) {
	t := Target{Pod: c.Spec.PodName}
	var files, others int
	err = eachPage(ctx, t.Options(), recentRecords, s.crashPages(c.Namespace), func(page *v1alpha1.PodCrashList) (more bool) {
		for _, d := range page.Items {
			if d.Spec.DumpKind() == v1alpha1.KindFile {
				files++
			} else {
				others++
			}
			if d.Status.Core.State != v1alpha1.CoreMissing {
				dumps = append(dumps, Record{PodCrash: &d})
			}
		}
		return others < recentRecords && files < maxSkippedFiles
	})
	return dumps, err
}

// DumpsAround returns the dumps of all kinds that can help to explain a crash, newest first and
// without stacks: the stored ones of its workload, and the recent ones of its pod even before their
// upload. After an error, it also returns those that it has found.
func (s *Session) DumpsAround(ctx context.Context, c *v1alpha1.PodCrash) (dumps []v1alpha1.PodCrash, err error) {
	small := s.WithoutStacks()
	t := Target{Workload: c.Workload()}
	if c.Spec.WorkloadName == crash.SharedWorkload { // its pods are unrelated
		t = Target{Pod: c.Spec.PodName}
	}
	var stored []Record
	var list sync.WaitGroup
	list.Go(func() { stored, err = small.listDumps(ctx, c.Namespace, t.Options()) })
	recent, recentErr := small.recentDumps(ctx, c)
	list.Wait()
	if !LacksResource(recentErr) {
		err = cmp.Or(recentErr, err)
	}
	all := withCrashes(stored, recent)
	SortRecords(all, "time")
	for _, d := range slices.Backward(all) {
		dumps = append(dumps, *d.PodCrash)
	}
	return dumps, err
}

func isCore(r Record) bool { return r.Spec.DumpKind() == v1alpha1.KindCore }

// notCoreError reports that a command needs a core, and says how to get a heap dump or a file.
func (s *Session) notCoreError(d *v1alpha1.PodCrash) error {
	label := cli.Line(crash.DumpLabel(d.Spec.Capture))
	if d.Spec.DumpKind() == v1alpha1.KindFile {
		download := explain.DownloadFiles([]v1alpha1.PodCrash{*d}).Sentence(s.App.Scope(s.Namespace))
		return cli.NotFoundf("%s is the %s, not a core%s", d.Name, label, cli.Enclose("\n", download, ""))
	}
	return cli.NotFoundf("%s is a %s, not a core%s", d.Name, label, s.heapDumpLines(d, explain.DownloadHeapDump(d)))
}

// HeapDumpHint returns lines that say how to get the heap dump of a crash, or "" if it finds none.
// Each line begins with a line break.
func (s *Session) HeapDumpHint(ctx context.Context, c *v1alpha1.PodCrash) string {
	e := explain.OfCrashAt(c, s.Now())
	if c.Spec.Process.Exit == nil && !e.CanHaveHeapDump() { // only the log shows the full heap of some exits
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, explainTimeout)
	defer cancel()
	dumps, _ := s.DumpsAround(ctx, c) // the output of the caller is useful without the hint
	d := e.SetHeapDump(dumps, s.Now())
	if d == nil {
		return ""
	}
	return s.heapDumpLines(d, e.HeapDump)
}

// heapDumpLines returns further lines of a message, which say how to download and open a heap dump.
func (s *Session) heapDumpLines(d *v1alpha1.PodCrash, download explain.Command) string {
	sentence := download.Sentence(s.App.Scope(s.Namespace))
	return cli.Enclose("\n", explain.HeapTools(d.Spec.Capture), "") + cli.Enclose("\n", sentence, "")
}
