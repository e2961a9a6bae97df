// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

func (f *fakeRuntime) GetContainerEvents(_ *runtimeapi.GetEventsRequest, s runtimeapi.RuntimeService_GetContainerEventsServer) error {
	f.receivers <- s
	<-s.Context().Done()
	return nil
}

// ListContainers lists only the node handler.
func (*fakeRuntime) ListContainers(context.Context, *runtimeapi.ListContainersRequest) (*runtimeapi.ListContainersResponse, error) {
	return &runtimeapi.ListContainersResponse{Containers: []*runtimeapi.Container{{Id: "own", Labels: map[string]string{labelPodUID: "own"}}}}, nil
}

var restartRules = []corev1.ContainerRestartRule{
	{Action: "Restart", ExitCodes: &corev1.ContainerRestartRuleOnExitCodes{Operator: "In", Values: []int32{88}}},
	{Action: "RestartAllContainers", ExitCodes: &corev1.ContainerRestartRuleOnExitCodes{Operator: "NotIn", Values: []int32{0}}},
}

func TestFirstMatchingRestartRuleApplies(t *testing.T) {
	for code, want := range map[int32]bool{-1: false, 0: false, 1: true, 88: false, 255: true, 256: false} {
		if got := restartAllCodes(restartRules).has(code); got != want {
			t.Errorf("exit code %d restarts all containers: %t, want %t", code, got, want)
		}
	}
}

func TestRemovedRunsAreKeptWhileTheirPodExists(t *testing.T) {
	f := newRuntime(t)
	p := livePod(uid1)
	p.Spec.Containers[0].RestartPolicyRules = restartRules
	c := newCluster(t, teamNamespace(), p)
	l := Lifecycle{f.client(t), c.Kubernetes}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	done := make(chan struct{})
	defer func() { cancel(); <-done }()
	go func() { defer close(done); l.KeepRemoved(ctx) }()
	var stream runtimeapi.RuntimeService_GetContainerEventsServer
	select {
	case stream = <-f.receivers:
	case <-ctx.Done():
		t.Fatal("no request for the events of the runtime, want one")
	}
	end := func(uid, id string) {
		must(t, stream.Send(&runtimeapi.ContainerEventResponse{ContainerId: id, ContainersStatuses: []*runtimeapi.ContainerStatus{{
			Id: id, State: runtimeapi.ContainerState_CONTAINER_EXITED,
			Labels: map[string]string{labelPodNamespace: "team", labelPodName: "web-0", labelPodUID: uid, labelContainerName: "app"},
		}}}))
	}
	for i := range maxEndedRuns {
		end(uid1, fmt.Sprint(i))
	}
	end("other", ctr2)
	end(uid1, ctr1)
	if err := wait.PollUntilContextCancel(ctx, time.Millisecond, true, func(context.Context) (bool, error) {
		found, err := lookup(t, c.sources(l.CRI), uid1, ctr1)
		return err == nil && found.Container == "app", nil
	}); err != nil {
		t.Fatalf("the removed run has no identity, want the container app: %v", err)
	}
	if runs, err := l.Runs(ctx); len(runs) != 1+maxEndedRuns || runs[maxEndedRuns].ContainerID != ctr1 {
		t.Errorf("the runs are %v, %v; want the listed one and the last %d of the pod", runs, err, maxEndedRuns)
	}
	must(t, c.cache.Delete(p))
	<-stream.Context().Done()
	if _, err := l.Status(ctx, ctr1); !errors.Is(err, ErrNoContainer) {
		t.Errorf("after the deletion of the pod, Status returns %v, want ErrNoContainer and no further events", err)
	}
}
