// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/cluster"
)

// testModeNone installs the trial of docs/install/trial.md, uninstalls it, and changes it to mode
// pipe. It uses the namespace and the volume that TestHelmChart has left, as after a change of the
// mode. The volume is larger than quickStart.size, so it needs a limit. At the end, the test
// deletes that namespace.
func (f *fixture) testModeNone(t *testing.T) {
	chart := filepath.Join(f.repo, "artifacts/helm/coredump")
	install := []string{"upgrade", "--install", "coredump", chart, "--timeout=2m",
		"--set=quickStart.enabled=true,retention.maxBytes=15Gi,capture.mode=none,capture.exitLogs=true",
		"--set=clusterName=test,apiserver.replicas=1",
		"--set=image.registry=" + image.Registry + ",nodehandler.extraArgs={" + minFree + "}"}
	step := stopwatch(t)
	f.mustHelm(t, append(install, "--wait")...)
	f.admin(t, "wait", "--for=condition=Available", "apiservice/v1alpha1.coredump.example.io", "--timeout=2m")
	// Helm tolerates one unavailable node handler, and exits before its first start get no record.
	f.admin(t, "rollout", "status", "-n", cluster.SystemNamespace, "daemonset/coredump-nodehandler", "--timeout=2m")
	f.awaitStatus(t, 0, "record exits, but no cores (mode none)")
	step("install")

	ns := f.namespace(t, "trial")
	f.checkExitsOfModeNone(t, ns)
	if got := hostSettings(); got != f.before {
		t.Errorf("mode none has changed the kernel settings to\n%s\nwant\n%s", got, f.before)
	}
	for _, file := range hostFiles() {
		if !strings.HasPrefix(file, watched) && !slices.Contains(f.beforeFiles, file) {
			t.Errorf("mode none has created %s, want only files in %s", file, watched)
		}
	}
	if f.metrics(t)["coredump_nodehandler_file_mode"] != 1 {
		t.Error("the metric file_mode is not 1, so the alert CoredumpNotCapturing would fire")
	}
	if _, err := f.cluster.Helm(t.Context(), f.helm, append(install, "--dry-run=server")...); err != nil {
		t.Errorf("the chart refuses an upgrade that keeps mode none: %v", err)
	}
	step("explain the exits")
	f.checkHelmTest(t)
	step("helm test")
	f.checkWrongAuthorityIsFound(t)
	step("find a wrong CA")

	f.mustHelm(t, "uninstall", "coredump", "--wait", "--timeout=2m")
	if got := hostSettings(); got != f.before {
		t.Errorf("the uninstallation of mode none has changed the kernel settings to\n%s\nwant\n%s", got, f.before)
	}
	f.checkOnlyVolumeLeft(t)
	step("uninstall")

	f.mustHelm(t, append(install, "--wait")...)
	f.mustHelm(t, "upgrade", "coredump", chart, "--reuse-values", "--set=capture.mode=pipe")
	await(t, func(context.Context) error {
		if got := hostSettings(); !strings.Contains(got, "corepipe") {
			return fmt.Errorf("the kernel settings after the change to mode pipe lack corepipe:\n%s", got)
		}
		return nil
	})
	f.awaitDeaths(t, f.cluster.Admin, ns, []death{{name: "segv", cause: "exit code 139"}})
	step("change to mode pipe, and keep the records")

	f.checkRecoveryFromDeletedNamespace(t, append(install, "--set=capture.mode=pipe", "--create-namespace"))
	step("delete the namespace, and follow the runbook")
}

// checkHelmTest checks that "helm test" passes, and that its exit causes no alert.
func (f *fixture) checkHelmTest(t *testing.T) {
	t.Helper()
	out, err := f.cluster.Helm(t.Context(), f.helm, "test", "coredump", "--logs")
	if err != nil || !strings.Contains(string(out), "has recorded the exit") {
		t.Errorf("helm test returns %v, want success and a line about the record:\n%s", err, out)
	}
	got := f.admin(t, "get", "podcrashes", "-n", cluster.SystemNamespace, "--field-selector=spec.podName=coredump-test-exit",
		"-o=jsonpath={.items[0].status.workload}")
	if got != "pod/one-off-tasks" {
		t.Errorf("the exit of helm test has the workload %q, want pod/one-off-tasks", got)
	}
}

// checkExitsOfModeNone checks what the plugin says about exits and about a snapshot.
func (f *fixture) checkExitsOfModeNone(t *testing.T, ns string) {
	t.Helper()
	all := []death{
		{name: "exit", command: []string{"/gocrash"}, cause: "Go panic"},
		{name: "oom", command: []string{"/crash", "-m", "512"}, cause: "out of memory"},
		{name: "segv", command: []string{"/crash"}, cause: "exit code 139"},
	}
	for _, d := range all {
		pod := crashing(ns, d.name, d.command...)
		pod.Labels = map[string]string{"death": d.name}
		pod.Spec.Containers[0].Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("128Mi")}
		f.create(t, pipe, pod)
	}
	f.create(t, pipe, crashing(ns, "running", "/crash", "-s", "3600"))
	f.awaitDeaths(t, f.cluster.Admin, ns, all)
	more := map[string]string{
		"exit": "main.checkout",
		"oom":  "capture.mode=pipe adds heap profiles",
		"segv": "capture.mode=pipe adds the stack trace",
	}
	for _, d := range all {
		f.expectInfo(t, f.cluster.Admin, ns, d.name, regexp.QuoteMeta(d.cause), regexp.QuoteMeta(more[d.name]))
	}
	f.awaitPod(t, ns, "running", podRunning)
	out, err := f.pluginCommand(t.Context(), f.cluster.Admin, "snapshot", "running", "-n", ns).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "mode none, which has no snapshots; capture.mode=pipe adds them") {
		t.Errorf("snapshot returns %v, want a failure that names mode pipe:\n%s", err, out)
	}
}
