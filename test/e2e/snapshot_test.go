// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// hang is a program that hangs, and the function in which it does.
type hang struct {
	image    string
	command  []string
	function string
}

var deadlock = hang{crashImage, []string{"/deadlock"}, "transfer (deadlock.cc:"}

// A tenant with the role edit finds out why a program hangs, without stopping it. The test runs
// alone, because a snapshot fails if the threads do not stop in time.
func TestSnapshotShowsWhyARunningProgramHangs(t *testing.T) {
	files := alone(t).languages(t)
	all := map[string]hang{
		"cpp":    deadlock,
		"go":     {languagesImage, []string{"/gohang"}, "main.transfer (main.go:"},
		"python": {languagesImage, []string{"/usr/bin/python3", "-S", "/hang.py"}, "transfer (hang.py:"},
	}
	if java := javaDir + "/runtime/bin/java"; files[java[1:]] != "" {
		all["java"] = hang{languagesImage, []string{java, "-cp", javaDir, "Hang"}, "Hang.transfer (Hang.java:"}
	}
	ns, user := testSnapshots(t, recommended, all)
	t.Run("node", func(t *testing.T) { testSnapshotOfEndlessLoop(t, ns, user) })
	t.Run("snapshot is found, but is no crash", func(t *testing.T) { testSnapshotIsNoCrash(t, ns, user) })
	t.Run("when a container stops being ready", func(t *testing.T) { testSnapshotWhenUnready(t, ns, user, deadlock) })
	t.Run("of a pod that has opted out", func(t *testing.T) { testSnapshotOfOptedOutPod(t, ns, user) })
}

// testSnapshots takes a snapshot of each program. The keys are the names of the pods, and include
// "cpp". It returns the namespace of the pods, and the kubeconfig of its developer.
func testSnapshots(t *testing.T, m mode, programs map[string]hang) (ns, user string) {
	f := &shared
	ns = f.namespace(t, "snapshots-"+string(m.mode))
	user = f.user(t, ns)
	f.admin(t, "create", "rolebinding", "-n", ns, "edit", "--clusterrole=edit", "--user="+ns+"-developer")
	pods := map[string]*corev1.Pod{}
	for name, program := range programs {
		pods[name] = f.create(t, m, hanging(ns, name, program.image, program.command...))
	}
	for name, program := range programs {
		t.Run(name, func(t *testing.T) { f.checkSnapshot(t, user, pods[name], program) })
	}
	t.Run("real thread IDs", func(t *testing.T) { f.checkThreadIDs(t, user, pods["cpp"]) })
	t.Run("exact, at the memory limit", func(t *testing.T) { f.testExactSnapshotAtMemoryLimit(t, m) })
	return ns, user
}

// checkSnapshot takes a snapshot with the plugin. It must show where the program hangs, and the
// program must answer all the time.
func (f *fixture) checkSnapshot(t *testing.T, user string, pod *corev1.Pod, program hang) {
	t.Helper()
	stop := f.pollHealth(t, pod)
	out, errs, code := f.runPlugin(t, user, "snapshot", pod.Name, "-n", pod.Namespace)
	stop()
	if code != 0 || !strings.Contains(out, "Snapshot of a running process with ") || !strings.Contains(out, program.function) {
		t.Fatalf("exit code %d, want a snapshot with %q:\n%s%s\n%s", code, program.function, out, errs, f.handlerLog())
	}
	t.Logf("%s", out)
	f.checkUnharmed(t, pod)
}

// The program keeps a CPU busy, so its pod exists only during this test.
func testSnapshotOfEndlessLoop(t *testing.T, ns, user string) {
	f := &shared
	program := hang{languagesImage, []string{"node", "/hang.js"}, "retry at /hang.js:"}
	pod := f.create(t, recommended, hanging(ns, "node", program.image, program.command...))
	defer f.admin(t, "delete", "pod", "-n", ns, pod.Name, "--now", "--wait=false")
	f.checkSnapshot(t, user, pod, program)
}

func testSnapshotIsNoCrash(t *testing.T, ns, user string) {
	f := &shared
	d := f.awaitDumps(t, user, crashing(ns, "cpp"), 1)[0]
	if p := d.Spec.Process; !p.Snapshot || p.Signal != 0 || p.SignalName != "" || filepath.Base(p.Executable) != "deadlock" {
		t.Errorf("process = %+v, want a snapshot of deadlock, without signal", p)
	}
	if groups, errs, _ := f.runPlugin(t, user, "list", "--group", "-n", ns, "-o", "name"); groups != "" {
		t.Errorf("crash groups:\n%s%s", groups, errs)
	}
	if metrics := f.metrics(t); strings.Contains(fmt.Sprint(metrics), `crashes_total{namespace="`+ns) {
		t.Error("the metrics count a crash")
	}
}

func testSnapshotWhenUnready(t *testing.T, ns, user string, program hang) {
	f := &shared
	pod := f.create(t, pipe, hanging(ns, "unready", program.image, program.command...))
	address := f.awaitHealth(t, pod)
	cmd := f.pluginCommand(t.Context(), user, "snapshot", pod.Name, "-n", ns, "--when-unready")
	var out output
	cmd.Stdout = &out
	cmd.Stderr = &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	await(t, func(context.Context) error {
		if !strings.Contains(out.String(), "waiting until container app stops being ready") {
			return errors.New(out.String())
		}
		return nil
	})
	response, err := http.Get(address + "/stop")
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if err := cmd.Wait(); err != nil || !strings.Contains(out.String(), program.function) {
		t.Errorf("snapshot returned %v, want success and the function %s:\n%s\n%s",
			err, program.function, &out, f.handlerLog())
	}
}

func testSnapshotOfOptedOutPod(t *testing.T, ns, user string) {
	f := &shared
	f.admin(t, "annotate", "pod", "-n", ns, "cpp", "coredump.example.io/capture=disabled")
	out, errs, code := f.runPlugin(t, user, "snapshot", "cpp", "-n", ns)
	if code != 1 || !strings.Contains(errs, "the pod or its namespace opted out of core dumps") {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
}

// hanging returns a pod with a program of test/e2e/hang, which is ready while it answers.
func hanging(ns, name, image string, command ...string) *corev1.Pod {
	pod := distroless(crashing(ns, name, command...))
	pod.Spec.Containers[0].Image = image
	// Without a request, a thread that spins can wait two seconds for the CPU beside other tests.
	pod.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("20m")}
	pod.Spec.Containers[0].ReadinessProbe = &corev1.Probe{
		HTTPGet:       &corev1.HTTPGetAction{Port: intstr.FromInt32(8080)},
		PeriodSeconds: 1, FailureThreshold: 1, TimeoutSeconds: 60, // only /stop must make it fail
	}
	return pod
}

// awaitHealth waits until a pod is ready, and returns its address.
func (f *fixture) awaitHealth(t *testing.T, pod *corev1.Pod) string {
	t.Helper()
	var ip string
	f.awaitPod(t, pod.Namespace, pod.Name, func(p *corev1.Pod) bool {
		ip = p.Status.PodIP
		return len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].Ready
	})
	return "http://" + net.JoinHostPort(ip, "8080")
}

// pollHealth sends requests to a pod until the test calls stop. All must succeed.
func (f *fixture) pollHealth(t *testing.T, pod *corev1.Pod) (stop func()) {
	t.Helper()
	address := f.awaitHealth(t, pod)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		var slowest time.Duration
		// Without pauses, the requests would keep a CPU busy.
		for pause := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-pause {
			began := time.Now()
			response, err := http.Get(address)
			if err != nil {
				t.Errorf("the program does not answer: %v", err)
				return
			}
			response.Body.Close()
			slowest = max(slowest, time.Since(began))
		}
		t.Logf("slowest answer during the snapshot: %v", slowest)
	}()
	return func() { cancel(); <-done }
}

// checkUnharmed checks that the container of a pod has neither ended nor restarted.
func (f *fixture) checkUnharmed(t *testing.T, pod *corev1.Pod) {
	t.Helper()
	p, err := f.client(t).CoreV1().Pods(pod.Namespace).Get(t.Context(), pod.Name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if s := p.Status.ContainerStatuses[0]; s.State.Running == nil || s.RestartCount != 0 {
		t.Errorf("%s: container status = %+v, want it running without a restart", pod.Name, s)
	}
}
