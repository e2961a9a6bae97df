// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

func TestExitWaitsUntilTheKubeletShowsWhetherItWasAStop(t *testing.T) {
	for name, test := range map[string]struct {
		code   int32
		change func(*fakeRuntime)
		within time.Duration
		want   string
	}{
		"eviction on a slow node": {143, func(r *fakeRuntime) { r.stopped = time.Now().Add(20 * time.Second) }, time.Hour, ""},
		"shutdown with a slow sidecar": {1, func(r *fakeRuntime) {
			r.start("proxy")
			r.stopped = time.Now().Add(5 * time.Minute)
		}, time.Hour, ""},
		"new image that is seen after the restart": {2, func(r *fakeRuntime) {
			r.end("shop", "app", 0, "Completed")
			r.silent = true
			r.requested = time.Now().Add(3 * time.Second)
		}, time.Hour, ""},
		"failed probe beside a sidecar": {143, func(r *fakeRuntime) { r.start("proxy") }, promised, "exit code 143"},
		"restart with a late status": {137, func(r *fakeRuntime) {
			r.end("shop", "app", 0, "Completed")
			r.silent = true
		}, promised, "exit code 137"},
		"deletion while the kubelet waits for a hook": {1, func(r *fakeRuntime) {
			r.deleted = time.Now().Add(15 * time.Second)
			r.stopped = r.deleted
		}, time.Minute, "exit code 1"},
		"deletion with a wrong clock": {1, func(r *fakeRuntime) {
			r.deleted = time.Now()
			r.stopped = time.Now().Add(15 * time.Second)
		}, time.Hour, ""},
		"crash without a kubelet": {1, func(r *fakeRuntime) { r.silent = true }, 7 * time.Minute, "exit code 1"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.identity.result.Restarts = true
				r := &fakeRuntime{}
				f.recordExits(t, r, "")
				r.end("shop", "app", test.code, "Error")
				test.change(r)
				if got := strings.Join(f.watch(t, test.within), ", "); got != test.want {
					t.Errorf("after %v, the reported exits are %q, want %q", test.within, got, test.want)
				}
			})
		})
	}
}

func TestOnlyTheCauseOfARestartOfAllContainersIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.identity.result.Restarts = true
		r := &fakeRuntime{}
		f.recordExits(t, r, "")
		r.end("training", "app", 88, "Error")
		killed, status := r.end("training", "proxy", 137, "Error")
		killed.Created = killed.Created.Add(-time.Hour)
		status.FinishedAt++
		_, status = r.end("training", "started-late", 137, "Error")
		status.FinishedAt += int64(time.Millisecond)
		f.watch(t, time.Second)
		r.runs[0].ContainerID = "removed"
		r.runs[0].State = runtimeapi.ContainerState_CONTAINER_UNKNOWN
		f.watch(t, promised)
		r.end("training", "proxy", 3, "Error")
		if got, want := strings.Join(f.watch(t, promised), ", "), "exit code 88, exit code 3"; got != want {
			t.Errorf("the reported exits are %q, want %q", got, want)
		}
	})
}

// The kubelet returns before the node handler, and reports the ends as if nothing had stopped them.
func TestShutdownOfTheNodeIsNoCrash(t *testing.T) {
	for name, test := range map[string]struct {
		restarts, sandboxStops bool
		want                   string
	}{
		"service":                        {true, true, ""},
		"failed Job":                     {false, true, "exit code 143"},
		"only the node handler restarts": {true, false, "exit code 143"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.identity.result.Restarts = test.restarts
				r := &fakeRuntime{completed: time.Now()}
				f.recordExits(t, r, "")
				r.end("shop", "app", 143, "Error")
				if test.sandboxStops {
					r.stopped = time.Now()
				}
				time.Sleep(time.Minute) // of package synctest
				f.recordExits(t, r, "")
				if got := strings.Join(f.watch(t, promised), ", "); got != test.want {
					t.Errorf("the reported exits are %q, want %q", got, test.want)
				}
			})
		})
	}
}
