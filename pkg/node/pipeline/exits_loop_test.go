// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/spool"
)

// pastRun is a run of a container. probe is the one that an Event names, or "".
type pastRun struct {
	code    int32
	seconds int
	probe   string
}

func (r *fakeRuntime) endAfter(run pastRun) {
	_, s := r.end("shop", "app", run.code, map[bool]string{true: "Completed", false: "Error"}[run.code == 0])
	s.StartedAt = s.FinishedAt - int64(run.seconds)*int64(time.Second)
	if run.probe != "" {
		message := "Container app failed " + run.probe + " probe, will be restarted"
		r.events = append(r.events, corev1.Event{Reason: "Killing", Message: message, LastTimestamp: metav1.Now()})
	}
	if run.code == 0 { // the kubelet omits further Events
		r.events = append(r.events, corev1.Event{Type: corev1.EventTypeNormal, Count: 25})
	} else {
		r.events = append(r.events, corev1.Event{Reason: "BackOff", LastTimestamp: metav1.Now()})
	}
}

func TestLoopsAndProbeKillsAreNamedAcrossRestarts(t *testing.T) {
	const liveness = "liveness probe failed"
	probed := podexit.Role{ProbeAfter: 20 * time.Second}
	quick := pastRun{0, 2, ""}
	for name, test := range map[string]struct {
		role podexit.Role
		runs []pastRun
		want []string
	}{
		"loop with code 0":        {podexit.Role{}, []pastRun{quick, quick, quick}, []string{"exit code 0", "exit code 0"}},
		"planned restarts":        {podexit.Role{}, []pastRun{{0, 90, ""}, {0, 90, ""}, quick}, nil},
		"success after a failure": {podexit.Role{}, []pastRun{{1, 2, ""}, quick}, []string{"exit code 1"}},
		"init container":          {podexit.Role{Init: true}, []pastRun{quick, quick}, nil},
		"probes":                  {probed, []pastRun{{137, 90, "liveness"}, {0, 90, "startup"}}, []string{liveness, "startup probe failed"}},
		"no Event":                {probed, []pastRun{{137, 90, ""}, {0, 90, ""}}, []string{"exit code 137"}},
		"omitted Events":          {probed, []pastRun{{0, 90, "liveness"}, {0, 80, ""}, {0, 90, ""}}, []string{liveness, liveness, liveness}},
		"other end after a probe": {probed, []pastRun{{1, 90, "liveness"}, {1, 30, ""}}, []string{liveness, "exit code 1"}},
		"error after a probe":     {probed, []pastRun{{1, 90, "liveness"}, {1, 90, ""}}, []string{liveness, "exit code 1: missing setting"}},
		"too early for a probe":   {probed, []pastRun{{137, 5, ""}}, []string{"exit code 137"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.identity.result.Restarts = true
				r := &fakeRuntime{role: test.role}
				if name == "error after a probe" {
					r.log = "FATAL: DATABASE_URL is not set"
				}
				var got []string
				for _, run := range test.runs {
					f.recordExits(t, r, "")
					f.watch(t, 100*time.Second)
					r.endAfter(run)
					got = f.watch(t, promised)
				}
				if !slices.Equal(got, test.want) {
					t.Errorf("the reported exits are %q, want %q", got, test.want)
				}
				if r.eventRequests > len(test.runs) || test.role != probed && r.eventRequests > 0 {
					t.Errorf("%d requests for Events, want at most one for each run with a probe", r.eventRequests)
				}
			})
		})
	}
}

func TestKillIsRecordedWithItsHangAlsoWithoutEvents(t *testing.T) {
	for _, err := range []error{apierrors.NewForbidden(corev1.Resource("events"), "", nil), errors.New("timeout")} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.identity.result.Restarts = true
			r := &fakeRuntime{role: podexit.Role{ProbeAfter: 1}, eventError: err}
			f.recordExits(t, r, "")
			f.deadlocked(t, func(*spool.Meta) {})
			r.endAfter(pastRun{137, 90, ""})
			r.events = nil
			const want = "stopped by the kubelet: Deadlock in transfer (bank.c:7)"
			if got := f.watch(t, 3*time.Minute); !slices.Equal(got, []string{want}) {
				t.Errorf("after the error %q, the exits are %q, want %q", err, got, want)
			}
		})
	}
}

func TestProbeIsNamedIfItsEventIsLateOrSoonReplaced(t *testing.T) {
	for name, late := range map[string]bool{"late": true, "replaced": false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.identity.result.Restarts = true
			r := &fakeRuntime{role: podexit.Role{ProbeAfter: 1}}
			f.recordExits(t, r, "")
			r.endAfter(pastRun{2, 90, "liveness"})
			var next []corev1.Event
			after := 3 * time.Second
			if late {
				next = r.events
				r.events = nil
				after = 99 * time.Second
			}
			time.AfterFunc(after, func() {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.events = next
			})
			if got := f.watch(t, 3*time.Minute); !slices.Equal(got, []string{"liveness probe failed"}) {
				t.Errorf("with a %s Event, the exits are %q, want the liveness probe", name, got)
			}
		})
	}
}

func TestEachOOMKillOfAWorkerCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, sampler := sampleCgroups(t, 1, 3)
		f := newFixture(t)
		r := &fakeRuntime{}
		r.start("app")
		expect := func(when, want string) {
			t.Helper()
			f.recordExits(t, r, "KeyError", func(o *testOptions) { o.Memory = sampler })
			f.opts.Exits.Memory = sampler
			f.reports = nil
			f.watch(t, 21*time.Second)
			var got []string
			for _, reported := range f.reports {
				got = append(got, crash.Reason(reported.PodCrash()))
			}
			if strings.Join(got, ", ") != want {
				t.Errorf("%s, the new exits are %q, want %q", when, got, want)
			}
		}
		expect("after kills of an unknown time", "")
		c.kill(1)
		expect("after a kill", "worker out of memory")
		expect("after a restart", "")
		c.kill(1)
		f.watch(t, 6*time.Second)
		c.kill(1)
		expect("after two more kills", "worker out of memory, worker out of memory")
		c.kill(1)
		f.watch(t, 6*time.Second)
		r.runs[0].State = runtimeapi.ContainerState_CONTAINER_EXITED
		r.statuses[0].ExitCode = 137
		r.statuses[0].Reason = "OOMKilled"
		r.statuses[0].FinishedAt = time.Now().UnixNano()
		expect("after a kill that ends the container", "out of memory")
	})
}
