// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

func TestThreeFailedDirectUploadsEndThemForTheHour(t *testing.T) {
	s, err := spool.Open(filepath.Join(t.TempDir(), "spool"))
	required.NoError(t, err)
	defer s.Close()
	synctest.Test(t, func(t *testing.T) {
		failing := Workload{Namespace: "shop"}
		a := New(Config{})
		for i := range 3 {
			if !a.AllowsDirect(failing) {
				t.Errorf("no attempt after %d failures, want one", i)
			}
			a.DirectFailed(failing)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		a.Persist(ended, s.State(spool.DumpCounts), time.Second, func(err error) { t.Errorf("save the counts: %v", err) })
		restarted := New(Config{})
		required.NoError(t, restarted.Load(s.State(spool.DumpCounts)))
		if a.AllowsDirect(failing) || restarted.AllowsDirect(failing) || !a.AllowsDirect(Workload{Namespace: "pay"}) {
			t.Error("want no fourth attempt, even after a restart, and one for another workload")
		}
		time.Sleep(hour)
		if !a.AllowsDirect(failing) {
			t.Error("no attempt in the next hour, want one")
		}
	})
}
