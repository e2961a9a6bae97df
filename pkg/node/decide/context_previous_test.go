// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"context"
	"testing"
	"time"

	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage/contextarchive"
)

func TestLastWordsOfThePreviousCrashAreNotRepeated(t *testing.T) {
	f := newFixture(t)
	e, err := f.spool.Entry(f.entry(t, 0, spool.Outcome{Answered: true}))
	must(t, err)
	defer e.Close()
	c, err := publish.Load(e)
	must(t, err)
	id, err := cgroup.Parse(c.Meta.Cgroup)
	must(t, err)
	ledger, err := exits.OpenLedger(f.spool)
	must(t, err)
	o := Options{Exits: exits.NewWatcher(nil, ledger)}
	o.Gather = func(context.Context, cgroup.ID, identity.Container) ([]contextarchive.File, error) {
		log := c.Time().Add(-5*time.Second).Format(time.RFC3339Nano) + " stderr PANIC: disk is gone\n"
		return []contextarchive.File{{Name: contextarchive.LogFile, Data: []byte(log)}}, nil
	}
	for earlier, want := range []int{1, 0} {
		if got := lastwords.Find(o.gather(t.Context(), c, c.Container)[0].Data, c.Time()).Lines; len(got) != want {
			t.Errorf("after %d earlier crashes, the last words are %q, want %d lines", earlier, got, want)
		}
		must(t, ledger.AddCrash(id.ContainerID, c.Time().Add(-4*time.Second)))
	}
}

func TestUploadHasTheLastWordsThatVarnishPrintsAfterTheDump(t *testing.T) {
	const saved, late = "saved\n", "Child (7) Panic at: Fri\n2026-01-02T03:04:05Z stderr Assert error\n"
	f := newFixture(t)
	e, err := f.spool.Entry(f.entry(t, 0, spool.Outcome{Answered: true}))
	must(t, err)
	defer e.Close()
	must(t, e.WriteFile(spool.ContextDir+"/"+contextarchive.LogFile, []byte(saved)))
	c, err := publish.Load(e)
	must(t, err)
	c.Container.Verified = true
	c.Meta.CrashTime -= int64(time.Hour)
	o := &Options{Gather: func(context.Context, cgroup.ID, identity.Container) ([]contextarchive.File, error) {
		return []contextarchive.File{{Name: contextarchive.LogFile, Data: []byte(late)}}, nil
	}}
	for _, p := range []struct {
		exe  string
		pid  int64
		want string
	}{{"/sbin/varnishd", 7, late}, {"/sbin/varnishd", 8, saved}, {"/app", 7, saved}} {
		c.Meta.Exe = p.exe
		c.Meta.PID = p.pid
		files, err := (&file{opts: o, entry: e, crash: c}).readContext(t.Context())
		if got := string(contextarchive.Find(files, contextarchive.LogFile)); err != nil || got != p.want {
			t.Errorf("the log of %s with the PID %d is %q, %v; want %q", p.exe, p.pid, got, err, p.want)
		}
	}
}
