// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/required"
)

// TestFileModeOnANewNode starts pods of docs/nodes.md before the node is prepared, and then makes
// the usual mistakes of mode file. The disk is below --min-free throughout.
func TestFileModeOnANewNode(t *testing.T) {
	required.Programs(t, "busybox")
	f := &shared
	manifest, err := os.ReadFile(filepath.Join(f.prepareFileModeRecipe(t), "pod.yaml"))
	required.NoError(t, err)
	var documented corev1.Pod
	required.NoError(t, yaml.UnmarshalStrict(manifest, &documented))
	documented.Namespace = shop
	documented.Spec.TerminationGracePeriodSeconds = new(int64(1))
	f.admin(t, "label", "namespace", shop, "--overwrite", "pod-security.kubernetes.io/enforce=privileged")
	user := f.user(t, shop)

	var early []*corev1.Pod
	for i := range 8 {
		documented.Name = fmt.Sprint("early-", i)
		early = append(early, f.create(t, mode{}, &documented))
	}
	f.admin(t, "wait", "pods", "--all", "-n", shop, "--for=condition=Ready", "--timeout=2m")
	if got := mustRun(t, "stat", "--format=%a %u", filepath.Join(watched, shop, "early-0", container)); got != "755 0\n" {
		t.Fatalf("the kubelet has created a directory with the mode and owner %q, want 755 and root", got)
	}

	f.quickStartVolume(t, filepath.Join(dir, "new-node"), "")
	f.mustHelm(t, "install", "coredump", filepath.Join(f.repo, "artifacts/helm/coredump"), "--create-namespace", "--wait",
		"--set=image.registry="+image.Registry+",quickStart.enabled=true,clusterName=test",
		"--set=capture.mode=file,capture.nodeSetup=true,nodehandler.extraArgs={--min-free=1000Ti}")
	f.awaitReady(t)
	const works = "1 of 1 upload the core files that pods write"

	t.Run("early pods get their cores", func(t *testing.T) {
		for _, pod := range early {
			f.admin(t, "exec", "-n", shop, pod.Name, "--", "sh", "-c", `sh -c 'ulimit -c unlimited; kill -SEGV $$'; true`)
		}
		for _, pod := range early {
			f.download(t, user, f.awaitDump(t, file, user, pod))
		}
		f.awaitStatus(t, 0, works, "Only a test crash proves")
	})
	t.Run("a pod mounts the whole directory", func(t *testing.T) {
		flat := documented.DeepCopy()
		flat.Name = "flat"
		flat.Spec.RestartPolicy = corev1.RestartPolicyNever
		flat.Spec.Containers[0].VolumeMounts[0].SubPathExpr = ""
		// The kubelet replaces $$ by $.
		flat.Spec.Containers[0].Command = []string{"sh", "-c", `ulimit -c unlimited; sh -c 'kill -SEGV $$$$'; exit $?`}
		f.awaitEnd(t, f.create(t, mode{}, flat))
		f.awaitStatus(t, 0, works, "CoreDumpFileQuarantined", "A file went to /var/coredump/.aside (unidentified).")
		out, message, _ := f.runPlugin(t, f.cluster.Admin, "info", flat.Name, "-n", shop)
		t.Log("\n" + out + message)
		if !strings.Contains(out, "subPathExpr") {
			t.Error("want that info names subPathExpr")
		}
	})
	t.Run("core_pattern becomes a pipe", func(t *testing.T) {
		required.NoError(t, setPattern("|/bin/false"))
		f.awaitStatus(t, 0, works, "CoreDumpOtherHandler", `core_pattern is "|/bin/false", so the kernel writes no core files`)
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
}
