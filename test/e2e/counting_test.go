// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

// launcherImage contains /launcher (crash/launcher.c) and /crash, with STOPSIGNAL SIGQUIT.
const launcherImage = "registry.example.com/launcher:1"

func TestEachCrashCountsOnceForItsWorkload(t *testing.T) {
	f := sideBySide(t)
	stacktest.Run(t, "gcc", "-static", "-Wall", "-Werror", "-o", program("launcher"), filepath.Join(f.repo, "test", "e2e", "crash", "launcher.c"))
	files := map[string]string{"launcher": program("launcher"), "crash": program("crash")}
	required.NoError(t, f.node.LoadImage(t.Context(), launcherImage, image.Image{Files: files, StopSignal: "SIGQUIT"}))
	ns := f.namespace(t, "counting")
	user := f.user(t, ns)
	launch := func(name string, command ...string) *corev1.Pod {
		pod := crashing(ns, name, command...)
		pod.Spec.Containers[0].Image = launcherImage
		return f.create(t, pipe, pod)
	}
	echo := launch("echo", "/launcher", "/launcher", "/crash")
	stop := launch("stop", "/launcher", "/launcher")
	for range 4 {
		job := &batchv1.Job{GenerateName: "nightly-"}
		job.Spec.BackoffLimit = new(int32(0))
		job.Spec.Template.Spec = crashing(ns, "", "/crash").Spec
		_, err := f.client(t).BatchV1().Jobs(ns).Create(t.Context(), job, metav1.CreateOptions{})
		required.NoError(t, err)
	}
	f.awaitPod(t, ns, stop.Name, podRunning)
	await(t, func(ctx context.Context) error {
		log, err := f.cluster.Kubectl(ctx, f.cluster.Admin, "logs", "-n", ns, stop.Name)
		if err == nil && !strings.Contains(string(log), "waiting") {
			err = fmt.Errorf("the program has not started: %q", log)
		}
		return err
	})
	f.admin(t, "delete", "pod", "-n", ns, stop.Name, "--wait=false")

	f.awaitDumps(t, user, echo, 2)
	f.awaitDumps(t, user, stop, 1)
	const inFirstParagraph = `\A(.+\n)*.*`
	f.expectInfo(t, user, ns, echo.Name, inFirstParagraph+"crash_here", inFirstParagraph+`.\nlog: about to crash\n.`)
	f.expectInfo(t, user, ns, stop.Name, inFirstParagraph+"SIGQUIT", inFirstParagraph+"This is a stop, not a crash")
	await(t, func(ctx context.Context) error {
		out, err := f.get(ctx, user, api+"/namespaces/"+ns+"/crashgroups")
		var groups v1alpha1.CrashGroupList
		if err == nil {
			err = json.Unmarshal(out, &groups)
		}
		var got []string
		for _, g := range groups.Items {
			got = append(got, fmt.Sprintf("%s: %d crashes, %d dumps", g.Spec.Workload, g.Status.Count, g.Status.Dumps))
		}
		slices.Sort(got)
		if want := []string{"job/nightly: 4 crashes, 3 dumps", "pod/echo: 1 crashes, 1 dumps"}; err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("the groups are %q, want %q", got, want)
		}
		return err
	})
}
