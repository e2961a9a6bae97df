// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/required"
)

// TestNeighborsCostNoCore runs the pods of testdata/neighbors beside the chart, and uninstalls it.
func TestNeighborsCostNoCore(t *testing.T) {
	required.Programs(t, "busybox")
	for _, m := range []mode{pipe, socket, file} {
		t.Run(string(m.mode), func(t *testing.T) { shared.checkNeighbors(t, m) })
	}
}

func (f *fixture) checkNeighbors(t *testing.T, m mode) {
	f.prepareFileMode(t)
	data := filepath.Join(dir, "neighbors-"+string(m.mode))
	f.quickStartVolume(t, data, "")
	f.mustHelm(t, "install", "coredump", filepath.Join(f.repo, "artifacts/helm/coredump"), "--create-namespace", "--wait",
		"--set=image.registry="+image.Registry+",quickStart.enabled=true,clusterName=test",
		"--set=capture.exits=false,capture.storeModules=false",
		fmt.Sprintf("--set=capture.mode=%s,capture.nodeSetup=%t", m.mode, m.mode == file.mode),
		"--set=nodehandler.extraArgs={"+minFree+",--max-per-stack-per-hour=99,"+exactHourlyLimits+"}")
	f.awaitReady(t)
	f.admin(t, "wait", "--for=condition=Available", "apiservice/v1alpha1.coredump.example.io", "--timeout=2m")
	noisy, other := f.namespace(t, "neighbor"), f.namespace(t, "other")
	user := f.user(t, other)

	if end := f.awaitEnd(t, f.createNeighbor(t, noisy, "chown-pod.yaml")); end.ExitCode != 0 {
		t.Fatalf("chown -R has ended with %+v, want 0", end)
	}
	d := f.awaitDump(t, m, user, f.create(t, m, crashing(other, "next", "/crash", "-m", "8")))
	checkCore(t, f.download(t, user, d), 8, 1)
	await(t, func(context.Context) error {
		events := f.admin(t, "get", "events", "-n", "default",
			"--field-selector=reason=CoreDumpHostSettingsChanged", "-o=jsonpath={..message}")
		if left, _ := filepath.Glob(watched + "/.spool.*"); left != nil || !strings.Contains(events, "chown -R") {
			return fmt.Errorf("%q are left, and the Events are %q; want nothing, and an Event about chown -R", left, events)
		}
		return nil
	})
	f.admin(t, "delete", "events", "-n", "default", "--field-selector=reason=CoreDumpHostSettingsChanged")

	if m.mode == file.mode {
		f.createNeighbor(t, noisy, "plain-hostpath.yaml")
		await(t, func(context.Context) error {
			stored, _ := filepath.Glob(filepath.Join(data, "coredumps/_unknown/*/unknown/*.core.zst"))
			if left, _ := filepath.Glob(watched + "/core*"); len(stored) != 1 || left != nil {
				return fmt.Errorf("_unknown/ has %q, and the node %q; want one core, and none", stored, left)
			}
			return nil
		})
		f.awaitStatus(t, 0, "A file goes to _unknown/ in the store", "subPathExpr")
	} else {
		f.checkNoisySidecar(t, noisy)
	}

	f.awaitUploads(t)
	f.mustHelm(t, "uninstall", "coredump", "--wait", "--timeout=2m")
	if m.mode == file.mode { // the dump directory stays, because pods do not start without it
		required.NoError(t, os.RemoveAll(watched))
	}
	f.checkHostRestored(t, "")
}

// checkNoisySidecar checks that a sidecar's aborts leave a core for the application. In a one-off
// pod, they look like death tests and get 5 cores. With a lasting name, they get all 10.
func (f *fixture) checkNoisySidecar(t *testing.T, namespace string) {
	t.Helper()
	lasting := readNeighbor(t, namespace, "noisy-sidecar.yaml")
	lasting.Name = "lasting"
	lasting.Labels = map[string]string{"dag_id": "shop", "task_id": "noisy"}
	for pod, ofSidecar := range map[*corev1.Pod]int{f.createNeighbor(t, namespace, "noisy-sidecar.yaml"): 5, f.create(t, mode{}, lasting): 10} {
		dumps := f.awaitDumps(t, f.cluster.Admin, pod, ofSidecar+1)
		if !slices.ContainsFunc(dumps, func(d v1alpha1.CoreDump) bool { return d.Spec.ContainerName == "app" }) {
			t.Errorf("the sidecar of %s has all %d cores, want one of the application", pod.Name, len(dumps))
		}
	}
}

// createNeighbor creates a pod of testdata/neighbors.
func (f *fixture) createNeighbor(t *testing.T, namespace, name string) *corev1.Pod {
	t.Helper()
	return f.create(t, mode{}, readNeighbor(t, namespace, name))
}

func readNeighbor(t *testing.T, namespace, name string) *corev1.Pod {
	t.Helper()
	manifest, err := os.ReadFile(filepath.Join(shared.repo, "test/e2e/testdata/neighbors", name))
	required.NoError(t, err)
	pod := &corev1.Pod{}
	required.NoError(t, yaml.UnmarshalStrict(manifest, pod))
	pod.Namespace = namespace
	return pod
}
