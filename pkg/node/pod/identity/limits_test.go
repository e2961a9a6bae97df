// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"os"
	"testing"
	"time"
)

// defaultLimits contains the defaults of the time limits that a busy machine can exceed.
var defaultLimits = map[*time.Duration]time.Duration{
	&confirmTimeout:  confirmTimeout,
	&detailTimeout:   detailTimeout,
	&runTimeout:      runTimeout,
	&runStateTimeout: runStateTimeout,
}

// TestMain raises these limits, because a result is incomplete after one of them has ended a
// request.
func TestMain(m *testing.M) {
	for limit := range defaultLimits {
		*limit = patience
	}
	os.Exit(m.Run())
}

// useDefault sets a limit to its default until the end of a test, which must not be parallel.
func useDefault(t *testing.T, limit *time.Duration) {
	*limit = defaultLimits[limit]
	t.Cleanup(func() { *limit = patience })
}

func TestDefaultLimitsEndTheWaitForTheRuntime(t *testing.T) {
	lookUp := func(t *testing.T, s *Sources) { _, _ = lookup(t, s, uid1, ctr1) }
	for name, test := range map[string]struct {
		limit *time.Duration
		hangs string
		call  func(*testing.T, *Sources)
	}{
		"known container": {&confirmTimeout, "ContainerStatus", lookUp},
		"start of a pod": {&confirmTimeout, "ListPodSandbox", func(t *testing.T, s *Sources) {
			lookUp(t, &Sources{CRI: s.CRI})
		}},
		"stop signal": {&detailTimeout, "ImageStatus", func(t *testing.T, s *Sources) {
			s.CRI.imageStopSignal(t.Context(), ctr1)
		}},
		"run of a file": {&runTimeout, "ListContainers", func(t *testing.T, s *Sources) {
			s.CRI.lastInstances(t.Context(), uid1, "app", epoch)
		}},
		"states of runs": {&runStateTimeout, "ListContainers", func(t *testing.T, s *Sources) {
			s.VolumeRunStates(t.Context(), &VolumeRequest{Pod: Container{PodUID: uid1}})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			useDefault(t, test.limit)
			f := newRuntime(t)
			f.add(ctr1, "team", "web-0", uid1, "app")
			s := newCluster(t, teamNamespace(), livePod(uid1, ctr1)).sources(f.client(t))
			f.hang(test.hangs)
			test.call(t, s)
			// On a busy machine, the limit can end a request before it arrives.
			if got := f.longestTimeout(); got > *test.limit {
				t.Errorf("%s has a timeout of %v, want at most %v", test.hangs, got, *test.limit)
			}
		})
	}
}
