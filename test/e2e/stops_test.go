// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

const (
	// stopsImage contains a shell, gocrash and grow. It has the tags 1 and 2.
	stopsImage = "registry.example.com/stops:"
	// untilStop is a script that fails after SIGTERM.
	untilStop = "trap 'exit 1' TERM; : >/data/ready; sleep 1000 & wait"
	// onlyOnce begins a script that does nothing after a restart.
	onlyOnce = "[ -e /data/ran ] && exec sleep 1000; : >/data/ran; "
)

// stoppable returns a pod with a container for each of up to two scripts.
func stoppable(ns, name string, scripts ...string) *corev1.Pod {
	pod := crashing(ns, name)
	pod.Labels = map[string]string{"death": name}
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	pod.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}
	pod.Spec.Containers = nil
	for i, script := range scripts {
		pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{
			Name: []string{container, "proxy"}[i], Image: stopsImage + "1", ImagePullPolicy: corev1.PullNever, Command: []string{"sh", "-c", script},
			VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}},
			Resources:    corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("32Mi")}},
			ResizePolicy: []corev1.ContainerResizePolicy{{ResourceName: corev1.ResourceMemory, RestartPolicy: corev1.RestartContainer}},
		})
	}
	return pod
}

func TestStopsOfTheKubeletAreNoCrashes(t *testing.T) {
	f := &shared
	files, err := cluster.Programs(t.Context(), "sh", "sleep")
	required.NoError(t, err)
	files["gocrash"] = program("gocrash")
	files["grow"] = program("grow")
	for _, tag := range []string{"1", "2"} {
		required.NoError(t, f.node.LoadImage(t.Context(), stopsImage+tag, image.Image{Files: files}))
	}
	f.deploy(t, pipeWithExits)
	f.awaitReady(t)
	ns := f.namespace(t, "stops")
	user := f.user(t, ns)

	const slow = "trap 'sleep 8; exit 0' TERM; sleep 1000 & wait"
	evicted := stoppable(ns, "evicted", "printf %2000000s x >/litter; "+untilStop, slow)
	evicted.Spec.Containers[0].Resources.Limits[corev1.ResourceEphemeralStorage] = resource.MustParse("1Mi")
	task := stoppable(ns, "task", untilStop) // like a container of a Job, it must succeed
	task.Spec.RestartPolicy = corev1.RestartPolicyNever
	task.Spec.Containers[0].Name = "later"
	task.Spec.Containers[0].ResizePolicy = nil
	task.Spec.InitContainers = slices.Clone(evicted.Spec.Containers[:1])
	task.Spec.InitContainers[0].ResizePolicy = nil
	task.Spec.Volumes[0].EmptyDir.SizeLimit = new(resource.MustParse("1Mi"))
	task.Spec.InitContainers[0].Command = []string{"sh", "-c", "printf %2000000s x >/data/litter; " + untilStop}
	f.create(t, pipe, task)
	for _, pod := range []*corev1.Pod{evicted, stoppable(ns, "deadline", untilStop, slow), stoppable(ns, "image", untilStop), stoppable(ns, "resize", untilStop)} {
		f.create(t, pipe, pod)
	}
	crashes := f.startCrashesLikeStops(t, ns)
	for name, patch := range map[string][]string{
		"deadline": {`{"spec": {"activeDeadlineSeconds": 1}}`},
		"image":    {`{"spec": {"containers": [{"name": "app", "image": "` + stopsImage + `2"}]}}`},
		"resize":   {`{"spec": {"containers": [{"name": "app", "resources": {"limits": {"memory": "64Mi"}}}]}}`, "--subresource=resize"},
	} {
		f.awaitPod(t, ns, name, podRunning)
		f.admin(t, append([]string{"patch", "pod", name, "-n", ns, "-p"}, patch...)...)
	}
	stops := []string{"deadline", "image", "resize", "evicted", "task"}
	for _, name := range stops {
		f.awaitPod(t, ns, name, func(p *corev1.Pod) bool {
			s := p.Status.ContainerStatuses
			restarted := len(s) > 0 && s[0].RestartCount > 0
			return podEnded(p) || restarted
		})
	}
	// The record of a later end shows that the node handler has decided about the stops.
	f.create(t, pipe, stoppable(ns, "last", onlyOnce+"exit 3"))
	crashes = append(crashes, death{name: "last", cause: "^exit code 3$"})
	var found map[string][]v1alpha1.PodCrash
	await(t, func(context.Context) error {
		found = f.awaitDeaths(t, user, ns, crashes)
		for _, d := range crashes {
			var texts []string
			for _, c := range found[d.name] {
				texts = append(texts, c.Status.Summary.Text)
			}
			slices.Sort(texts)
			if !regexp.MustCompile(d.cause).MatchString(strings.Join(texts, "\n")) {
				return fmt.Errorf("the crashes of %s are %q, want only %q", d.name, texts, d.cause)
			}
		}
		return nil
	})
	for _, name := range stops {
		for _, c := range found[name] {
			t.Errorf("%s has the crash %q, want none", name, c.Status.Summary.Text)
		}
	}
	if out, _, _ := f.runPlugin(t, f.cluster.Admin, "info", "evicted", "-n", ns); !strings.Contains(out, "was evicted") || !strings.Contains(out, "1Mi") {
		t.Errorf("info does not say that the pod was evicted at its limit of 1Mi:\n%s", out)
	}
}

// startCrashesLikeStops creates pods with crashes that are easily lost or mistaken.
func (f *fixture) startCrashesLikeStops(t *testing.T, ns string) []death {
	t.Helper()
	f.create(t, pipe, stoppable(ns, "worker", onlyOnce+"/grow leak; sleep 22; exit 1"))
	worker := death{name: "worker", cause: "^exit code 1\nout of memory: worker.*$"}
	if _, err := nodeFile("/sys/fs/cgroup/cgroup.controllers"); err == nil {
		worker.cause = "^out of memory.*$" // with memory.oom.group, the kernel also kills the parent
	}
	probed := stoppable(ns, "probed", onlyOnce+"trap ': >/data/sick; exit 143' TERM; echo >/data/sick; sleep 1000 & wait", untilStop)
	probed.Spec.Containers[0].LivenessProbe = &corev1.Probe{
		ProbeHandler: corev1.ProbeHandler{Exec: &corev1.ExecAction{Command: []string{"sh", "-c", "[ ! -s /data/sick ]"}}}, PeriodSeconds: 3, TimeoutSeconds: 60,
	}
	f.create(t, pipe, probed)
	crashes := []death{worker, {name: "probed", cause: "^exit code 143: liveness probe failed$"}}

	version, err := f.client(t).ServerVersion()
	required.NoError(t, err)
	if version.GitVersion < "v1.36" {
		t.Log("=== SKIPPED, NOT PASSED: RestartAllContainers needs Kubernetes 1.36; set COREDUMP_COMPILE=1 ===")
		return crashes
	}
	all := stoppable(ns, "all", onlyOnce+"until [ -e /data/ready ]; do sleep 1; done; exec /gocrash", untilStop)
	all.Spec.Containers[0].RestartPolicy = new(corev1.ContainerRestartPolicyNever)
	all.Spec.Containers[0].RestartPolicyRules = []corev1.ContainerRestartRule{{
		Action:    corev1.ContainerRestartRuleActionRestartAllContainers,
		ExitCodes: &corev1.ContainerRestartRuleOnExitCodes{Operator: corev1.ContainerRestartRuleOnExitCodesOpIn, Values: []int32{2}},
	}}
	f.create(t, pipe, all)
	return append(crashes, death{name: "all", cause: "^Go panic.* in main.checkout.*$"})
}
