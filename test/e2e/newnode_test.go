// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/required"
)

// TestFileModeOnANewNode starts pods of file-mode-pod.yaml before the node is prepared, and then
// makes the usual mistakes of mode file. The disk is below --min-free throughout.
func TestFileModeOnANewNode(t *testing.T) {
	required.Programs(t, "busybox")
	f := &shared
	f.prepareFileMode(t)
	f.admin(t, "label", "namespace", shop, "--overwrite", "pod-security.kubernetes.io/enforce=privileged")
	user := f.user(t, shop)
	example := func(name string) *corev1.Pod { return f.examplePod(t, "file-mode-pod.yaml", shop, name) }

	released := example("released") // the recipe of release 0.9.0
	released.Spec.Volumes[0].HostPath.Type = new(corev1.HostPathDirectory)
	early := []*corev1.Pod{f.create(t, mode{}, released), f.create(t, mode{}, withRootInitContainer(example("with-init")))}
	for i := range 6 {
		early = append(early, f.create(t, mode{}, example(fmt.Sprint("early-", i))))
	}
	f.admin(t, "wait", "pods", "--all", "-n", shop, "--for=condition=Ready", "--timeout=2m")
	if got := mustRun(t, "stat", "--format=%a %u", filepath.Join(watched, shop, "early-0", container)); got != "755 0\n" {
		t.Fatalf("the kubelet has created a directory with the mode and owner %q, want 755 and root", got)
	}

	f.installFileMode(t, "new-node", "--min-free=1000Ti")
	const works = "1 of 1 upload the core files that pods write"

	t.Run("early pods get their cores", func(t *testing.T) {
		for _, pod := range early {
			f.crashIn(t, pod)
		}
		for _, pod := range early {
			f.download(t, user, f.awaitDump(t, file, user, pod))
		}
		f.awaitStatus(t, 0, works, "Only a test crash proves")
	})
	t.Run("a core has another name and place", func(t *testing.T) {
		name := filepath.Join(watched, "core.web.7.1799068616")
		required.NoError(t, os.WriteFile(name, corefiletest.Samples()[0].Core, 0o600))
		if out := f.awaitStatus(t, 0, works, "Note for", "CoreDumpFileIgnored"); strings.Contains(out, "core.web") {
			t.Error("status names the file, want that only the node handler's log does")
		}
		required.NoError(t, os.Remove(name)) // it has stayed
	})
	t.Run("a pod mounts the whole directory", func(t *testing.T) {
		flat := example("flat")
		flat.Spec.RestartPolicy = corev1.RestartPolicyNever
		flat.Spec.Containers[0].VolumeMounts[0].SubPathExpr = ""
		flat.Spec.Containers[0].Command = crashAtStart
		f.awaitEnd(t, f.create(t, mode{}, flat))
		f.awaitStatus(t, 0, works, "CoreDumpFileQuarantined", "A file goes to _unknown/ in the store (unidentified).")
		out, message, _ := f.runPlugin(t, f.cluster.Admin, "info", flat.Name, "-n", shop)
		t.Log("\n" + out + message)
		if !strings.Contains(out, "subPathExpr") {
			t.Error("want that info names subPathExpr")
		}
	})
	t.Run("the limit of the spool does not apply", func(t *testing.T) {
		handler, err := f.handlerPod(t.Context())
		required.NoError(t, err)
		events, err := f.client(t).CoreV1().Events(metav1.NamespaceDefault).List(t.Context(),
			metav1.ListOptions{FieldSelector: "reason=CoreDumpSpoolFull"})
		required.NoError(t, err)
		for _, e := range events.Items {
			if strings.HasSuffix(e.ReportingInstance, handler.Name) {
				t.Errorf("the node handler reports %q, want no such Event", e.Message)
			}
		}
	})
	t.Run("another program changes core_pattern", func(t *testing.T) {
		const gauge = "coredump_nodehandler_core_pattern_replaced"
		before := f.metrics(t)
		required.NoError(t, setPattern("/tmp/core"))
		f.awaitStatus(t, 1, "0 of 1", "CoreDumpHostSettingsRefused", `core_pattern is "/tmp/core"`, "delete the node handler's pod")
		f.awaitCount(t, before, gauge, 1)
		f.replaceNodeHandler(t)
		f.awaitStatus(t, 0, works)
	})
	t.Run("the dump directory is removed", func(t *testing.T) {
		required.NoError(t, os.RemoveAll(watched))
		late := f.create(t, mode{}, example("late"))
		f.awaitPod(t, shop, late.Name, podRunning)
		awaitWritable(t, filepath.Join(watched, shop, late.Name, container))
		f.crashIn(t, late)
		f.download(t, user, f.awaitDump(t, file, user, late))
	})
}

// awaitWritable waits until all users can write to a directory.
func awaitWritable(t *testing.T, name string) {
	t.Helper()
	await(t, func(context.Context) error {
		info, err := os.Stat(name)
		if err == nil && info.Mode() != fs.ModeDir|fs.ModeSticky|fs.ModePerm {
			err = fmt.Errorf("%s has the mode %v, want 1777", name, info.Mode())
		}
		return err
	})
}
