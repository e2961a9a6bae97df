// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"example.io/coredump/pkg/node/upload"
)

// wholeMounts describes the pods that have mounted the whole directory for an hour.
type wholeMounts struct {
	*fakePods
	pods     []Owner
	unlisted bool
	err      error
}

func (m *wholeMounts) MountedWhole(t time.Time) (mounted, known bool) {
	return len(m.pods) > 0 && time.Since(t) < time.Hour, !m.unlisted
}

func (m *wholeMounts) StrayOwners(context.Context, time.Time) ([]Owner, error) {
	return m.pods, m.err
}

// newStrayFixture returns a source in mode file, on a node with a pod that mounts its directory.
func newStrayFixture(t *testing.T) (*fixture, *wholeMounts, *reports) {
	f, events := newFixture(t), &reports{}
	mounts := &wholeMounts{fakePods: f.pods, pods: []Owner{fakeOwner{}}}
	f.opts.ModeFile, f.opts.Rules.ByContent, f.opts.Rules.HeapDumps, f.opts.Settle = true, true, true, 0
	f.opts.Cluster, f.opts.Reporter = mounts, events
	return f, mounts, events
}

// placeOf returns the namespace for which a file is uploaded, or else "stays" or "quarantine".
func (f *fixture) placeOf(t *testing.T, name string) string {
	t.Helper()
	f.scanOnce(t) // a compressed file is finished at the second look
	if d := f.scanOnce(t)[name]; d != nil {
		o, err := d.Open()
		must(t, err)
		defer o.File.Close()
		if err := o.Identify(t.Context(), o.Record); err == nil {
			return o.Record.Namespace
		}
	}
	if _, err := os.Stat(filepath.Join(f.dir, name)); err == nil {
		return "stays"
	}
	if len(f.quarantined(t)) == 1 {
		return "quarantine"
	}
	return "gone"
}

func TestCoreOfAPodThatMountsTheWholeDirectory(t *testing.T) {
	const named, other = "core.1", "core.app.sig11.7.1700000000"
	optOut := func(_ *Options, m *wholeMounts) { m.pods = append(m.pods, fakeOwner{optedOut: true}) }
	unidentified := func(change func(*Options, *wholeMounts)) func(*Options, *wholeMounts) {
		return func(o *Options, m *wholeMounts) {
			o.Rules.Unidentified = true
			change(o, m)
		}
	}
	for what, c := range map[string]struct {
		name   string
		data   []byte // a core by default
		age    time.Duration
		change func(*Options, *wholeMounts)
		want   string
	}{
		"template":          {name: named, want: "_unknown"},
		"compressed":        {name: named + ".gz", data: zipped(t, core(5000)), want: "_unknown"},
		"another name":      {name: other, want: "_unknown"},
		"before the pod":    {name: other, age: 2 * time.Hour, want: "stays"},
		"template, before":  {name: named, age: 2 * time.Hour, want: "quarantine"},
		"not a core":        {name: "core-site.xml", data: []byte("<configuration/>"), want: "stays"},
		"heap dump":         {name: "core.hprof", data: []byte("JAVA PROFILE 1.0.2\x00"), want: "stays"},
		"no name of a core": {name: "dump.1", want: "stays"},
		"in a directory":    {name: "cores/" + named, want: "quarantine"},
		"template is set": {name: other,
			change: func(o *Options, _ *wholeMounts) { o.Rules.ByContent = false }, want: "stays"},
		"no such pod": {name: named, change: func(_ *Options, m *wholeMounts) { m.pods = nil }, want: "quarantine"},
		"pods are not listed": {name: named,
			change: func(_ *Options, m *wholeMounts) { m.pods, m.unlisted = nil, true }, want: "stays"},
		"settings are unknown": {name: named,
			change: func(_ *Options, m *wholeMounts) { m.err = errors.New("down") }, want: "stays"},
		"one has opted out":  {name: named, change: optOut, want: "quarantine"},
		"mode pipe":          {name: other, change: func(o *Options, _ *wholeMounts) { o.ModeFile = false }, want: "stays"},
		"without Kubernetes": {name: named, change: func(o *Options, _ *wholeMounts) { o.Cluster = nil }, want: "quarantine"},
		"defaults": {name: named, want: "old", change: func(o *Options, _ *wholeMounts) {
			o.Rules.Defaults = PathIdentity{"old", "n1", "unknown"}
		}},
		"upload-unidentified":               {name: named, want: "_unknown", change: unidentified(func(*Options, *wholeMounts) {})},
		"upload-unidentified, opted out":    {name: named, want: "quarantine", change: unidentified(optOut)},
		"upload-unidentified, another name": {name: other, want: "quarantine", change: unidentified(optOut)},
		"upload-unidentified, before":       {name: named, age: 2 * time.Hour, want: "_unknown", change: unidentified(optOut)},
	} {
		f, mounts, _ := newStrayFixture(t)
		if c.change != nil {
			c.change(&f.opts, mounts)
		}
		if c.data == nil {
			c.data = core(5000)
		}
		write(t, filepath.Join(f.dir, c.name), c.data)
		must(t, os.Chtimes(filepath.Join(f.dir, c.name), time.Time{}, time.Now().Add(-c.age)))
		if got := f.placeOf(t, c.name); got != c.want {
			t.Errorf("%s: the place of %s is %s, want %s", what, c.name, got, c.want)
		}
	}
}

func TestEventSaysWhereAStrayCoreIs(t *testing.T) {
	f, _, events := newStrayFixture(t)
	write(t, filepath.Join(f.dir, "core.1"), core(5000))
	f.placeOf(t, "core.1")
	if want := (reports{"_unknown/ in the store " + string(upload.QuarantineUnidentified)}); !slices.Equal(*events, want) {
		t.Errorf("the reports are %q, want %q", *events, want)
	}
}

func TestExpectedUnidentifiedCoreCausesNoEvent(t *testing.T) {
	f, _, events := newStrayFixture(t)
	f.opts.Rules.Unidentified = true
	write(t, filepath.Join(f.dir, "core.1"), core(5000))
	if got := f.placeOf(t, "core.1"); got != "_unknown" || len(*events) > 0 {
		t.Errorf("the place of the core is %s, with the reports %q, want _unknown and none", got, *events)
	}
}
