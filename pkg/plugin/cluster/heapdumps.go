// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"slices"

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
func (s *Session) recentDumps(ctx context.Context, c *v1alpha1.PodCrash) (dumps []v1alpha1.PodCrash, err error) {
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
				dumps = append(dumps, d)
			}
		}
		return others < recentRecords && files < maxSkippedFiles
	})
	return dumps, err
}

// RecentHeapDump returns the last heap dump of the run of a crash, even before its upload. It
// returns nil if the newest records of the pod have none. full is a result of explain.FullHeap.
func (s *Session) RecentHeapDump(ctx context.Context, c *v1alpha1.PodCrash, full *explain.Runtime) (*v1alpha1.PodCrash, error) {
	dumps, err := s.recentDumps(ctx, c)
	if d := explain.HeapDumpOf(dumps, c, full); d != nil {
		return d, nil
	}
	return nil, err
}

// RecentFiles returns the collected files of the run of a crash, like RecentHeapDump.
func (s *Session) RecentFiles(ctx context.Context, c *v1alpha1.PodCrash) ([]v1alpha1.PodCrash, error) {
	dumps, err := s.recentDumps(ctx, c)
	return explain.FilesOf(dumps, c), err
}

// StoredHeapDump returns the last stored heap dump of the run of a crash, or else the newest heap
// dump of its workload, or nil. full is a result of explain.FullHeap.
func (s *Session) StoredHeapDump(ctx context.Context, c *v1alpha1.PodCrash, full *explain.Runtime) (*v1alpha1.PodCrash, error) {
	t := Target{Workload: c.Workload()}
	if c.Spec.WorkloadName == crash.SharedWorkload { // its pods are unrelated
		t = Target{Pod: c.Spec.PodName}
	}
	dumps, err := s.ListDumps(ctx, c.Namespace, t.Options())
	dumps = slices.DeleteFunc(dumps, func(r Record) bool { return r.Spec.DumpKind() != v1alpha1.KindHeapDump })
	if err != nil || len(dumps) == 0 {
		return nil, err
	}
	SortRecords(dumps, "time")
	var newest []v1alpha1.PodCrash
	for _, d := range slices.Backward(dumps) {
		newest = append(newest, *d.PodCrash)
	}
	return cmp.Or(explain.HeapDumpOf(newest, c, full), &newest[0]), nil
}

func isCore(r Record) bool { return r.Spec.DumpKind() == v1alpha1.KindCore }

// notCoreError reports that a command needs a core, and says how to get a heap dump or a file.
func (s *Session) notCoreError(d *v1alpha1.PodCrash) error {
	label := cli.Line(crash.DumpLabel(d.Spec.Capture))
	if d.Spec.DumpKind() == v1alpha1.KindFile {
		download := explain.DownloadFiles([]v1alpha1.PodCrash{*d}).Sentence(s.App.Scope(s.Namespace))
		return cli.NotFoundf("%s is the %s, not a core%s", d.Name, label, cli.Enclose("\n", download, ""))
	}
	return cli.NotFoundf("%s is a %s, not a core%s", d.Name, label, s.heapDumpLines(d))
}

// heapDumpHint returns heapDumpLines for the run of an exit, or "" if it finds no heap dump.
func (s *Session) heapDumpHint(ctx context.Context, c *v1alpha1.PodCrash) string {
	if c.Spec.Process.Exit == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, explainTimeout)
	defer cancel()
	d, _ := s.RecentHeapDump(ctx, c, explain.FullHeap(c, nil)) // the error of the caller is useful without the hint
	if d == nil {
		return ""
	}
	return s.heapDumpLines(d)
}

// heapDumpLines returns further lines of an error, which say how to open a heap dump.
func (s *Session) heapDumpLines(d *v1alpha1.PodCrash) string {
	download := explain.DownloadHeapDump(d).Sentence(s.App.Scope(s.Namespace))
	return cli.Enclose("\n", explain.HeapTools(d.Spec.Capture), "") + cli.Enclose("\n", download, "")
}
