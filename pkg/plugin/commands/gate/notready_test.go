// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestReasonOfATimeoutQuotesTheSchedulerButNoLog(t *testing.T) {
	c := clustertest.New(t, func(a *cli.App) *cobra.Command {
		return &cobra.Command{Use: "why", RunE: cluster.Run(a, func(ctx context.Context, s *cluster.Session, args []string) error {
			_, err := fmt.Fprint(a.Out, whyNotReady(ctx, s, args[0]))
			return err
		})}
	})
	c.Replay("unrelated")
	c.Expect(0, []string{"cannot be scheduled", "unbound immediate PersistentVolumeClaims"}, "why", "deployment/archive")
	c.Expect(0, []string{"name not resolved"}, "why", "deployment/edge")
	if strings.Contains(c.Out.String(), "serach") {
		t.Errorf("whyNotReady returns %q, want no text of the log", &c.Out)
	}
}

func waits(name, reason, message string) object {
	return object{"name": name, "state": object{"waiting": object{"reason": reason, "message": message}}}
}

func withContainers(containers ...object) object { return object{"containerStatuses": containers} }

// stuck returns a cluster in which the only pod of v2 has a status, and a Warning of the kubelet
// unless its reason is "".
func stuck(t *testing.T, status object, warning string) *clustertest.Cluster {
	h := newHistory(deployment).version("v1", 60*day, 1).version("v2", minute, 2).runs("v1", 1, day).runs("v2", 1, minute)
	h.pods[0].looping = true // the old version fails for another reason
	h.pods[0].crashed = h.now
	h.pods[1].status = status
	c := h.cluster(t)
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if path.Base(r.URL.Path) != "events" || warning == "" {
			return h.serve(w, r)
		}
		w.Header().Set("Content-Type", "application/json")
		return json.NewEncoder(w).Encode(object{"items": []object{{
			"involvedObject": object{"uid": h.pods[1].name}, "source": object{"component": "kubelet"},
			"type": "Warning", "reason": warning, "message": "text of the Event", "lastTimestamp": h.now,
		}}}) == nil
	}
	return c
}

func TestVersionThatHasNotStartedDoesNotPass(t *testing.T) {
	const private = "password"
	runs := object{"name": "proxy", "ready": true, "state": object{"running": object{}}}
	creating := withContainers(waits("app", "ContainerCreating", ""))
	noCommand := object{"name": "app", "state": object{"terminated": object{
		"exitCode": 128, "reason": "StartError", "message": private, "finishedAt": clustertest.Now,
	}}}
	unseen := object{"name": "app", "state": object{"terminated": object{"exitCode": 137, "reason": "ContainerStatusUnknown"}}}
	noNode := object{"type": "PodScheduled", "status": "False", "message": "0/3 nodes are available"}
	for name, test := range map[string]struct {
		status        object
		warning, want string
	}{
		"image":      {withContainers(runs, waits("app", "ImagePullBackOff", "no such tag")), "", "ImagePullBackOff\n  kubelet: no such tag\n"},
		"Secret":     {withContainers(waits("app", "CreateContainerConfigError", "no Secret")), "", "\n  kubelet: no Secret\n"},
		"node":       {object{"containerStatuses": nil, "conditions": []object{noNode}}, "", "scheduled\n  scheduler: 0/3 nodes are available\n"},
		"volume":     {creating, "FailedMount", "has not started\n  kubelet: text of the Event\n"},
		"probe":      {creating, "Unhealthy", "has not started\nFor details, run kubectl coredump info pod/web-v2-2 -n shop\n"},
		"hook Event": {creating, "FailedPostStartHook", "has not started\nFor details"},
		"hook":       {withContainers(waits("app", "PostStartHookError", private)), "", "PostStartHookError\nFor details"},
		"runtime":    {withContainers(waits("app", "RunContainerError", private)), "", "RunContainerError\nFor details"},
		"command":    {withContainers(noCommand), "", "cannot start"},
		"evicted":    {object{"containerStatuses": []object{unseen}, "phase": "Failed", "reason": "Evicted"}, "", "failed\n  kubelet: Evicted\n"},
	} {
		t.Run(name, func(t *testing.T) {
			c := stuck(t, test.status, test.warning)
			want := []string{"no new pod of deployment/web has started all its containers", "\npod/web-v2-2: ", test.want}
			c.Expect(4, want, "gate", "deployment/web")
			if out := c.Out.String() + c.Err.String(); strings.Contains(out, private) {
				t.Errorf("gate prints %q, want no text of a container", out)
			}
		})
	}
}

func TestJSONSaysThatNoPodHasStarted(t *testing.T) {
	c := stuck(t, withContainers(waits("app", "ErrImagePull", "no such tag")), "")
	c.Expect(4, nil, "gate", "deployment/web", "-o", "json")
	var r Result
	if err := json.Unmarshal(c.Out.Bytes(), &r); err != nil || !r.NotStarted || !strings.Contains(r.NotStartedReason, "no such tag") {
		t.Errorf("gate -o json: %v; want notStarted with its reason:\n%s", err, &c.Out)
	}
}

func TestOnlyAPassBecomesExitCode4(t *testing.T) {
	v2 := func(pods int) *history {
		return newHistory(deployment).version("v1", 60*day, 1).version("v2", 12*minute, 2).runs("v2", pods, 12*minute).installed(41 * day)
	}
	noImage := func(h *history) *history {
		h.pods[0].status = withContainers(waits("app", "ErrImagePull", ""))
		return h
	}
	inInit := func(c, p object) {
		p["initContainerStatuses"] = []object{c}
		p["containerStatuses"] = []object{waits("main", "PodInitializing", "")}
	}
	expect(t, map[string]expectation{
		"another pod runs":      {noImage(v2(2)), 0, "; use --wait"},
		"has run":               {v2(1).fails(1, 1).exits(1), 0, "; use --wait"},
		"new crash":             {noImage(v2(1)).crash("v2", minute), 8, "crashes in parse"},
		"init fails once":       {v2(1).fails(1, 1, inInit).exits(1), 4, "no new pod"},
		"new loop of init":      {v2(1).fails(1, 3, inInit).exits(1), 8, "exit code 1"},
		"init without a record": {v2(1).fails(1, 3, inInit), 1, "crash loop"},
		"known loop of init":    {v2(1).fails(1, 3, inInit).exits(1, every(5*minute, 5*day, 13*minute)...), 4, "no new pod"},
	})
	knownLoop := func(h *history) { h.crashIn("old", "v1", every(5*minute, 5*day, hour)...).fails(139, 3, inInit) }
	c, _ := script{1: startPod, 2: crashPod("old"), 3: knownLoop}.play(t)
	c.Expect(4, []string{"not all new pods"}, "gate", "deployment/web", "--wait=2m", "--timeout=5m")
}

func pulls(reason string) func(*history) {
	return func(h *history) { h.pods[0].status = withContainers(waits("app", reason, "no such tag")) }
}

func TestWaitSaysWhyPodsDoNotRun(t *testing.T) {
	c, _ := script{1: startPod, 2: pulls("ErrImagePull"), 3: pulls("ImagePullBackOff"), 4: pulls("ErrImagePull")}.play(t)
	const why = "pod/web-v2-21: cannot start: ErrImagePull\n  kubelet: no such tag\n"
	c.Expect(4, []string{"are ready after 10 minutes\n" + why}, "gate", "deployment/web", "--wait=5m")
	if want := "waiting: " + why; strings.Count(c.Err.String(), want) != 1 {
		t.Errorf("gate prints %q, want %q once", &c.Err, want)
	}
}

func TestExampleForArgoRolloutsPassesASlowStart(t *testing.T) {
	example, err := os.ReadFile("../../../../artifacts/examples/argo-rollouts/analysis.yaml")
	if err != nil {
		t.Fatal(err)
	}
	flags := regexp.MustCompile(`--\w+=\w+`).FindAllString(string(example), -1)
	start := func(h *history) {
		startPod(h)
		h.pods[0].status = withContainers(waits("app", "PodInitializing", ""))
	}
	ready := func(h *history) {
		h.pods[0].status = nil
		h.pods[0].started = h.now
	}
	c, _ := script{1: start, 7: ready}.play(t)
	c.Expect(0, []string{"no crash"}, append([]string{"gate", "deployment/web"}, flags...)...)
}
