// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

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
