// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
)

func TestOnlyAnExitThatMayBeStoredReportsAnOutage(t *testing.T) {
	for name, tc := range map[string]struct {
		code                        int32
		optedOut, unknown, reported bool
	}{
		"failure":                         {code: 1, reported: true},
		"failure in an unknown namespace": {code: 1, unknown: true, reported: true},
		"failure of a pod that opts out":  {code: 1, optedOut: true},
		"success":                         {},
		"success in an unknown namespace": {unknown: true},
		"success of a pod that opts out":  {optedOut: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			api := newHangingPod(t, "down")
			f := newFixture(t)
			f.identity.result.Unconfirmed = true
			if tc.optedOut {
				f.identity.result.NamespaceLabels = disabled
			}
			r := &fakeRuntime{log: "done"}
			f.recordExits(t, r, "", func(o *Options) {
				o.Confirm = api.requests.Pods.Confirm
				if tc.unknown { // Lookup then waits for the namespace too
					o.Resolver = identity.NewResolver(func(ctx context.Context, _ cgroup.ID, at time.Time) (identity.Container, error) {
						return o.Confirm(ctx, f.identity.result, at)
					}, time.Now())
				}
			})
			r.end("shop", "app", tc.code, map[int32]string{0: "Completed", 1: "Error"}[tc.code])
			f.watch(t, time.Minute)
			if n := api.reported.Load(); (n > 0) != tc.reported {
				t.Errorf("%s: %d errors affect the node's readiness, want any: %t", name, n, tc.reported)
			}
		})
	}
}
