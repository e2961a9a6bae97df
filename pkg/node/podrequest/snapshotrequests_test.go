// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/snapshotrequest"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish/reporting"
	"example.io/coredump/pkg/node/spool"
)

// eventRecorder records the reasons of Events.
type eventRecorder struct{ list []string }

func (r *eventRecorder) Eventf(_, _ runtime.Object, _, reason, _, _ string, _ ...any) {
	r.list = append(r.list, reason)
}

func (r *eventRecorder) has(reason reporting.EventReason) bool {
	return slices.Contains(r.list, string(reason))
}

// snapshotFixture handles the requests of one pod with the container app.
type snapshotFixture struct {
	spool    *spool.Spool
	events   *eventRecorder
	requests *SnapshotRequests
	taken    []capture.Snapshot
	// exact is the value of the annotation for an exact core, or "" for none.
	exact string
}

// checkoutPod returns the pod of a snapshotFixture.
func checkoutPod() *corev1.Pod {
	pod := &corev1.Pod{Namespace: "shop", Name: "checkout", UID: "uid"}
	pod.Spec = corev1.PodSpec{NodeName: "n1", Containers: []corev1.Container{{Name: "app"}, {Name: "stopped"}}}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: "app", ContainerID: "containerd://3f1c", Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}},
	}}
	return pod
}

func newSnapshotFixture(t *testing.T) *snapshotFixture {
	f := &snapshotFixture{spool: newSpool(t), events: &eventRecorder{}}
	f.requests = &SnapshotRequests{
		Pods: watchPods(t, fake.NewClientset(checkoutPod())), Spool: f.spool, Reporter: reporting.New(f.events, "n1"), Timeout: time.Hour,
		Admitter: admission.New(admission.Config{Capture: true}),
		Take: func(ctx context.Context, r *capture.Snapshot) error {
			f.taken = append(f.taken, *r)
			return snapshotrequest.Take(ctx, f.spool, r, func(context.Context, *capture.Snapshot) error { return nil }, func() {})
		},
	}
	f.restart()
	return f
}

// restart forgets everything that is not in the spool.
func (f *snapshotFixture) restart() {
	f.requests.tried = map[string]time.Time{}
	f.requests.began = map[string]time.Time{}
	f.requests.States = map[string]snapshotrequest.State{}
}

// handle handles the annotation twice, as after an interval.
func (f *snapshotFixture) handle(t *testing.T, value string) {
	t.Helper()
	annotations := map[string]string{coredump.SnapshotAnnotation: value}
	if f.exact != "" {
		annotations[coredump.SnapshotExactAnnotation] = f.exact
	}
	for range 2 {
		must(t, f.requests.handle(t.Context(), identity.Container{
			Namespace: "shop", Pod: "checkout", PodUID: "uid", Verified: true, Annotations: annotations,
		}))
	}
}

func TestSnapshotIsTakenOnceForEachValue(t *testing.T) {
	f := newSnapshotFixture(t)
	f.handle(t, "app")
	f.restart()
	f.handle(t, "app")
	if want := (capture.Snapshot{Namespace: "shop", PodUID: "uid", Value: "app", ContainerID: "3f1c"}); len(f.taken) != 1 || f.taken[0] != want {
		t.Fatalf("%+v, want %+v once", f.taken, want)
	}
	f.handle(t, "app,2") // too early
	if len(f.taken) != 1 {
		t.Errorf("two snapshots within %v", snapshotPause)
	}
	state, err := snapshotrequest.Load(f.spool, "uid")
	must(t, err)
	state.Began = state.Began.Add(-snapshotPause)
	must(t, state.Save(f.spool, "uid"))
	f.handle(t, "app,2")
	if len(f.taken) != 2 || f.events.has(reporting.SnapshotFailed) {
		t.Errorf("took %+v with Events %v, want 2 snapshots and no failure", f.taken, f.events.list)
	}
}

func TestImpossibleSnapshotsAreReported(t *testing.T) {
	for value, want := range map[string]string{
		"other": "the pod has no container other", "stopped": "container stopped is not running", "App": "must be the name of a container",
		"app": "the pod or its namespace opted out",
	} {
		t.Run(value, func(t *testing.T) {
			f := newSnapshotFixture(t)
			if value == "app" {
				f.requests.Admitter = admission.New(admission.Config{}) // opted out
			}
			f.handle(t, value)
			state, err := snapshotrequest.Load(f.spool, "uid")
			must(t, err)
			if len(f.taken) != 0 || !strings.Contains(state.Problem, want) || len(f.events.list) != 1 || !f.events.has(reporting.SnapshotFailed) {
				t.Errorf("state %+v, snapshots %v, Events %v; want the problem %q, no snapshot and one SnapshotFailed",
					state, f.taken, f.events.list, want)
			}
		})
	}
}

func TestSnapshotWaitsUntilContainerIsNotReady(t *testing.T) {
	f := newSnapshotFixture(t)
	f.handle(t, "app,unready")
	if len(f.taken) != 0 || len(f.events.list) != 0 {
		t.Errorf("took %v with Events %v, want neither while the container is ready", f.taken, f.events.list)
	}
}

// stopBeingReady lets a run of the container fail its probe, long after the last snapshot.
func (f *snapshotFixture) stopBeingReady(t *testing.T, id string) {
	t.Helper()
	pod := checkoutPod()
	pod.Spec.Containers[0].ReadinessProbe = &corev1.Probe{}
	pod.Status.ContainerStatuses[0].ContainerID = "containerd://" + id
	pod.Status.ContainerStatuses[0].Ready = false
	pod.Status.ContainerStatuses[0].State.Running.StartedAt = metav1.NewTime(time.Now().Add(-time.Minute))
	pod.Status.Conditions = []corev1.PodCondition{
		{Type: corev1.ContainersReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.Now()},
	}
	f.requests.Pods = watchPods(t, fake.NewClientset(pod))
	state, err := snapshotrequest.Load(f.spool, "uid")
	must(t, err)
	state.Began = state.Began.Add(-snapshotPause)
	must(t, state.Save(f.spool, "uid"))
}

func TestOnlyStandingRequestsAreRepeatedInEachRun(t *testing.T) {
	for name, c := range map[string]struct {
		value   string
		eachRun bool
		want    []string
	}{
		"standing":            {"app,unready", true, []string{"a1", "b2"}},
		"with a word":         {"app,unready,1", true, []string{"a1"}},
		"immediate":           {"app", true, []string{"a1"}},
		"without the setting": {"app,unready", false, []string{"a1"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newSnapshotFixture(t)
			f.requests.EachRun = c.eachRun
			for _, id := range []string{"a1", "a1", "b2", "b2"} {
				f.stopBeingReady(t, id)
				f.restart()
				f.handle(t, c.value)
			}
			var got []string
			for _, s := range f.taken {
				got = append(got, s.ContainerID)
			}
			if !slices.Equal(got, c.want) || len(f.events.list) != 0 {
				t.Errorf("took snapshots of the runs %v with the Events %v, want %v and none", got, f.events.list, c.want)
			}
		})
	}
}

func TestRequestInStateOfRelease21d51f4IsRepeatedOnlyWithTheSetting(t *testing.T) {
	f := newSnapshotFixture(t)
	must(t, f.spool.State(spool.Snapshots).File("uid.json").Save(json.RawMessage(`{"value":"app,unready","began":"2020-01-01T00:00:00Z","ended":true,"reported":true}`)))
	f.stopBeingReady(t, "a1")
	for want, eachRun := range []bool{false, true} {
		f.requests.EachRun = eachRun
		if f.handle(t, "app,unready"); len(f.taken) != want {
			t.Errorf("with EachRun=%t, took %v; want %d snapshots", eachRun, f.taken, want)
		}
	}
}

func TestMissingReadinessProbeIsReportedOnce(t *testing.T) {
	f := newSnapshotFixture(t)
	f.requests.EachRun = true
	f.handle(t, "app,unready")
	state, err := snapshotrequest.Load(f.spool, "uid")
	must(t, err)
	if len(f.events.list) != 1 || !f.events.has(reporting.SnapshotFailed) || !strings.Contains(state.Problem, "app has no readiness probe") {
		t.Errorf("Events %v, problem %q; want one SnapshotFailed about the readiness probe", f.events.list, state.Problem)
	}
}

// During an update, the installed corepipe can be older than the node handler.
func TestSnapshotIsRetriedUntilCorepipeSupportsIt(t *testing.T) {
	f := newSnapshotFixture(t)
	take := f.requests.Take
	f.requests.Take = func(context.Context, *capture.Snapshot) error { return nil } // the earlier version only passes the test
	f.handle(t, "app")
	if len(f.events.list) != 0 {
		t.Errorf("Events = %v, want none while corepipe does not support snapshots", f.events.list)
	}
	f.requests.Take = take
	f.handle(t, "app")
	if len(f.taken) != 1 {
		t.Errorf("took %v, want one snapshot", f.taken)
	}
}

func TestOnlyTheRequestWithTheSameValueIsExact(t *testing.T) {
	for exact, want := range map[string]bool{"app,2": true, "": false, "app": false, "app,1": false, "stopped,2": false} {
		t.Run(exact, func(t *testing.T) {
			f := newSnapshotFixture(t)
			f.exact = exact
			f.handle(t, "app,2")
			if len(f.taken) != 1 || f.taken[0].Exact != want {
				t.Errorf("%+v, want one snapshot with Exact=%t; Events: %v", f.taken, want, f.events.list)
			}
		})
	}
}

func TestInvalidRequestsForAnExactCoreAreReported(t *testing.T) {
	for _, tc := range []struct{ value, exact, want string }{
		{"app,unready", "app,unready", `snapshot-exact is not allowed with ",unready"`},
		{"app", "true", `the value "true" of coredump.example.io/snapshot-exact is invalid: it must equal the value of coredump.example.io/snapshot`},
		{"other", "other", "the pod has no container other"},
	} {
		t.Run(tc.value, func(t *testing.T) {
			f := newSnapshotFixture(t)
			f.exact = tc.exact
			f.handle(t, tc.value)
			state, err := snapshotrequest.Load(f.spool, "uid")
			must(t, err)
			if len(f.taken) != 0 || !strings.Contains(state.Problem, tc.want) || !f.events.has(reporting.SnapshotFailed) {
				t.Errorf("want no snapshot, and an Event with %q: %+v, %v, %v", tc.want, state, f.taken, f.events.list)
			}
		})
	}
}

func TestMisspelledUnreadyTakesASnapshotAndIsReported(t *testing.T) {
	f := newSnapshotFixture(t)
	if f.handle(t, "app,Unready"); len(f.taken) != 1 || !f.events.has(reporting.InvalidSetting) {
		t.Errorf("took %v with the Events %v, want one snapshot and %s", f.taken, f.events.list, reporting.InvalidSetting)
	}
}

func TestNewSpoolRepeatsNoSnapshot(t *testing.T) {
	f := newSnapshotFixture(t)
	f.handle(t, "app")
	f.spool = newSpool(t)
	f.requests.Spool = f.spool
	clear(f.requests.began)
	f.handle(t, "app")
	f.restart()
	f.handle(t, "app")
	if len(f.taken) != 1 {
		t.Errorf("%d snapshots are taken, want one", len(f.taken))
	}
}
