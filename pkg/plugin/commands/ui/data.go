// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/answer"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/pages"
	"example.io/coredump/pkg/plugin/symbolize"
	"example.io/coredump/pkg/plugin/triage"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
)

// extraTimeout limits how long a page waits for a part without which it is still useful.
const extraTimeout = 3 * time.Second

// groupsTimeout is shorter in tests.
var groupsTimeout = triage.GroupsTimeout

// shownFiles are the files of a crash context that pages show, in their order.
var shownFiles = []string{contextarchive.PodFile, contextarchive.ContainerFile}

// data implements pages.Cluster with the permissions of the user.
type data struct {
	*cluster.Session
	scope   string         // namespace; empty for all namespaces
	target  cluster.Target // limits the first page
	symbols *symbolize.Resolver
}

var _ pages.Cluster = (*data)(nil)

// At implements pages.Cluster.
func (d *data) At(now time.Time) pages.Cluster {
	fixed := *d
	fixed.Session = d.Session.At(now)
	return &fixed
}

// Groups implements pages.Cluster.
func (d *data) Groups(ctx context.Context, wait bool) (pages.Groups, error) {
	limited, cancel := context.WithTimeout(ctx, groupsTimeout)
	defer cancel()
	logTimeout := cluster.LogLinesTimeout
	if wait {
		limited = ctx
		logTimeout = cluster.DetailTimeout
	}
	s, gaps := d.ForAnswer().WithGaps()
	groups, err := s.WithoutStacks().FindGroups(limited, d.scope, d.target)
	if err != nil {
		return pages.Groups{}, cmp.Or(limited.Err(), err)
	}
	gaps.Counted = gaps.Counted && len(groups) > 0
	d.symbols.Groups(ctx, d.Session, groups)
	d.symbols.Warn()
	holders := make(chan map[string]string, 1)
	go func() { holders <- d.holders(ctx, groups) }()
	logLines, late := d.logLines(ctx, groups, logTimeout)
	return pages.Groups{
		Items: groups, Warnings: gaps.Warnings(), LogLines: logLines, LacksLogLines: late, Holders: <-holders,
	}, nil
}

// logLines returns pages.Groups.LogLines, for the groups that have crashed last. late is true if
// the timeout has ended the wait.
func (d *data) logLines(ctx context.Context, groups []v1alpha1.CrashGroup, timeout time.Duration) (_ map[string]string, late bool) {
	rows := make([]runtime.Object, len(groups))
	for i := range groups {
		rows[i] = &groups[i]
	}
	group := func(row runtime.Object) *v1alpha1.CrashGroup { return row.(*v1alpha1.CrashGroup) }
	slices.SortFunc(rows, func(a, b runtime.Object) int { return crashgroup.NewestFirst(group(a), group(b)) })
	lines := map[string]string{}
	start := time.Now()
	for row, line := range d.LogLines(ctx, rows, timeout) {
		lines[pages.GroupPath(group(row).Namespace, group(row).Name)] = line
	}
	return lines, time.Since(start) >= timeout
}

// showsAll is false if the first page is about one workload or selector.
func (d *data) showsAll() bool { return d.target.Name()+d.target.Labels == "" }

// Present implements pages.Cluster.
func (d *data) Present(ctx context.Context, groups []v1alpha1.CrashGroup) pages.Present {
	only := triage.Selection{Name: cmp.Or(cli.Enclose("pod/", d.target.Pod, ""), d.target.Name()), Labels: d.target.Labels}
	o, err := triage.ReadWithGroups(ctx, d.Session, d.scope, only, groups)
	if err != nil {
		problem := "What fails now is unknown: " + cli.Message(err) + "."
		if apierrors.IsForbidden(err) {
			problem += " An administrator can grant the permission with the role view."
		}
		return pages.Present{Problem: problem}
	}
	readAt := d.Now()
	p := pages.Present{
		AllNamespaces: d.scope == "", Recovered: func(g *v1alpha1.CrashGroup) bool { return o.RecoveredFrom(g, readAt) },
	}
	var symptoms triage.Symptoms // of the last workload
	for _, l := range o.AllLines(readAt) {
		line := pages.PresentLine{Depth: l.Depth, Text: l.Text, Section: l.Namespace, Gap: l.Gap}
		if s := l.State; s != nil {
			line.Namespace = s.Namespace
			line.Workload = s.Workload
			line.Pod = s.Pod
			symptoms = s.Symptoms(readAt)
			line.Restarts, line.OtherRestarts = symptoms.Restarts, symptoms.OtherRestarts
			line.Began, line.Statuses = symptoms.Began, symptoms.Statuses
			if s.Crashes {
				line.RecordedAs = s.RecordedAs()
			}
			line.Group = s.Group()
			line.Title = s.Title()
		} else if g := l.Group; g != nil {
			line.Namespace = g.Namespace
			line.Group = g.Name
			line.Restarts = symptoms.Restarts
		}
		p.Lines = append(p.Lines, line)
	}
	return p
}

// Snapshots implements pages.Cluster. Like the command list, it omits old snapshots without a dump.
func (d *data) Snapshots(ctx context.Context) (snapshots []v1alpha1.PodCrash, err error) {
	s := d.WithoutStacks()
	withoutSignal := d.target
	withoutSignal.Fields = "spec.process.signal=0"
	records, err := s.ListCrashes(ctx, d.scope, withoutSignal.Options(), d.Now().Add(-cluster.Recent))
	cluster.SortRecords(records, "time")
	for _, r := range slices.Backward(records) {
		if r.Spec.Process.Snapshot {
			snapshots = append(snapshots, *r.PodCrash)
		}
	}
	return snapshots, err
}

// Group implements pages.Cluster.
func (d *data) Group(ctx context.Context, namespace, name string) (*v1alpha1.CrashGroup, error) {
	g, err := d.ForAnswer().FindGroup(ctx, namespace, d.WithGroup(ctx, namespace, cluster.Target{}, name))
	if err == nil {
		d.symbols.Group(ctx, d.Session, g)
		d.symbols.Warn()
	}
	return g, err
}

// Crashes implements pages.Cluster.
func (d *data) Crashes(ctx context.Context, g *v1alpha1.CrashGroup) ([]v1alpha1.PodCrash, error) {
	crashes, err := d.GroupCrashes(ctx, g)
	d.symbols.Crashes(ctx, crashes)
	d.symbols.Warn()
	return crashes, err
}

// Siblings implements pages.Cluster.
func (d *data) Siblings(ctx context.Context, c *v1alpha1.PodCrash) ([]v1alpha1.PodCrash, error) {
	s := d.WithoutStacks()
	g, err := s.Dumps.CoredumpV1alpha1().CrashGroups(c.Namespace).Get(ctx, crashgroup.Name(c), metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return s.GroupCrashes(ctx, g)
}

// Crash implements pages.Cluster.
func (d *data) Crash(ctx context.Context, namespace, name string) (*v1alpha1.PodCrash, error) {
	c, err := d.Session.Crash(ctx, namespace, name)
	if err == nil {
		d.symbols.Crash(ctx, c)
		d.symbols.Warn()
	}
	return c, err
}

// ExplainGroup implements pages.Cluster.
func (d *data) ExplainGroup(ctx context.Context, g *v1alpha1.CrashGroup, crashes []v1alpha1.PodCrash) explain.Explanation {
	return d.answers().Group(ctx, g, crashes)
}

// ExplainCrash implements pages.Cluster.
func (d *data) ExplainCrash(ctx context.Context, c *v1alpha1.PodCrash) explain.Explanation {
	return d.answers().Crash(ctx, cluster.Record{PodCrash: c})
}

func (d *data) answers() answer.Reader {
	return answer.Reader{Session: d.Session, Private: true, Local: true, LinksGroups: true, LinksCause: d.showsAll()}
}

// Context implements pages.Cluster.
func (d *data) Context(ctx context.Context, namespace, name string) (shown []contextarchive.File, err error) {
	if _, err := storage.ParseName(namespace, name); err != nil {
		return nil, apierrors.NewNotFound(v1alpha1.Resource("coredumps"), name)
	}
	files, err := d.CrashContext(ctx, namespace, name)
	for _, name := range shownFiles {
		if data := contextarchive.Find(files, name); data != nil {
			shown = append(shown, contextarchive.File{Name: name, Data: data})
		}
	}
	return shown, err
}
