// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/pod/podcontext"
)

func TestExitWithoutItsLogBeginsNoSecondGroup(t *testing.T) {
	removed := podcontext.ErrLogRemoved
	for name, test := range map[string]struct {
		logErr   error
		reason   string
		nextName string
		nextCode int32
		want     int
	}{
		"the same failure follows":  {removed, "Error", "app", 1, 1},
		"the log is only empty":     {nil, "Error", "app", 1, 2},
		"another code follows":      {removed, "Error", "app", 2, 2},
		"another container follows": {removed, "Error", "proxy", 1, 2},
		"an OOM kill needs no log":  {removed, "OOMKilled", "app", 1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.identity.result.Restarts = true
				r := &fakeRuntime{}
				f.recordExits(t, r, "", func(o *testOptions) {
					o.logEnd = func(cgroup.ID, identity.Container) ([]byte, error) { return nil, test.logErr }
				})
				r.end("shop", "app", 1, test.reason)
				time.AfterFunc(time.Second, func() { r.end("shop", test.nextName, test.nextCode, "Error") })
				if got := f.watch(t, promised); len(got) != test.want {
					t.Errorf("the reported exits are %q, want %d", got, test.want)
				}
			})
		})
	}
}
