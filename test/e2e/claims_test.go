// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// foreignVolume waits for the claim of another team, and would also fit that of claim.yaml.
const foreignVolume = `{apiVersion: v1, kind: PersistentVolume, metadata: {name: archive}, spec: {
  nfs: {server: 127.0.0.1, path: /archive}, storageClassName: "", accessModes: [ReadWriteMany], capacity: {storage: 1Ti}}}`

// TestRestrictedTenantsUseClaims runs pods of claim-pod.yaml in several namespaces. The dump
// directory has its own small file system. TestFileModeRecipe follows such a core to gc.
func TestRestrictedTenantsUseClaims(t *testing.T) {
	required.Programs(t, "busybox")
	f := &shared
	f.removeDeployment(t)
	required.NoError(t, os.MkdirAll(watched, 0o755))
	mustRun(t, "mount", "--types=tmpfs", "--options=size=64m,nr_inodes=2000,mode=755", "tmpfs", watched)
	t.Cleanup(func() { mustRun(t, "umount", "--lazy", watched) })
	f.prepareFileMode(t)
	const office, lab = "office", "lab"
	f.claimingNamespace(t, office)
	f.claimingNamespace(t, lab)
	users := map[string]string{}
	for _, namespace := range []string{shop, office, lab} {
		f.admin(t, "apply", "-f", f.claimOf(t, namespace, namespace))
		users[namespace] = f.user(t, namespace)
	}
	example := func(namespace, name string) *corev1.Pod { return f.examplePod(t, "claim-pod.yaml", namespace, name) }
	start := func(t *testing.T, pod *corev1.Pod) *corev1.Pod {
		t.Helper()
		pod = f.create(t, mode{}, pod)
		f.awaitPod(t, pod.Namespace, pod.Name, podRunning)
		return pod
	}
	expectCore := func(t *testing.T, pod *corev1.Pod) {
		t.Helper()
		user := users[pod.Namespace]
		f.download(t, user, f.awaitDump(t, file, user, pod))
	}

	f.admin(t, "label", "namespace", lab, "--overwrite", "pod-security.kubernetes.io/enforce=baseline")
	early := []*corev1.Pod{start(t, example(shop, "early")), start(t, withRootInitContainer(example(lab, "with-init")))}
	f.installFileMode(t, "claims", minFree)

	t.Run("pods started before the node was prepared", func(t *testing.T) {
		for _, pod := range early {
			f.crashIn(t, pod)
			expectCore(t, pod)
		}
	})
	t.Run("the first pods of a namespace crash at once", func(t *testing.T) {
		var pods []*corev1.Pod
		for i := range 4 {
			pod := example(office, fmt.Sprint("first-", i))
			pod.Spec.RestartPolicy = corev1.RestartPolicyNever
			pod.Spec.Containers[0].Command = crashAtStart
			if i%2 == 1 {
				pod.Spec.SecurityContext.FSGroup = new(int64(2000))
			}
			pods = append(pods, f.create(t, mode{}, pod))
		}
		for _, pod := range pods {
			expectCore(t, pod)
		}
	})
	t.Run("another tenant cannot reach a core", func(t *testing.T) {
		spy := example(office, "spy")
		spy.Spec.Containers[0].VolumeMounts[0].SubPathExpr = ""
		start(t, spy)
		resume := f.stopNodeHandlers(t)
		second := start(t, example(shop, "second"))
		f.crashIn(t, second)
		if cores, _ := filepath.Glob(filepath.Join(watched, shop, second.Name, container, "core-*")); len(cores) != 1 {
			t.Errorf("without the node handler, the pod has written the cores %q, want one", cores)
		}
		found := f.admin(t, "exec", "-n", office, spy.Name, "--", "sh", "-c", "find / -name proc -prune -o -name 'core-*' -print 2>/dev/null; true")
		if found != "" {
			t.Errorf("a pod of another namespace finds %q, want no core", found)
		}
		direct := f.examplePod(t, "file-mode-pod.yaml", office, "direct")
		if _, err := f.client(t).CoreV1().Pods(office).Create(t.Context(), direct, metav1.CreateOptions{}); !apierrors.IsForbidden(err) {
			t.Errorf("the creation of a pod with the hostPath ends with %v, want Forbidden", err)
		}

		resume()
		expectCore(t, second)
		path := api + "/namespaces/" + shop + "/coredumpendpoints/" + second.Name + "/dump"
		if out := f.kubectl(t, users[shop], "get", "--raw", path); !strings.HasPrefix(out, "\x1f\x8b") {
			t.Errorf("kubectl get --raw prints %.20q, want an archive with gzip", out)
		}
		if _, err := f.get(t.Context(), users[office], path); !apierrors.IsForbidden(err) {
			t.Errorf("the download of another tenant ends with %v, want Forbidden", err)
		}
	})
	t.Run("a volume with the path of another namespace is refused", func(t *testing.T) {
		_, err := f.cluster.Kubectl(t.Context(), f.cluster.Admin, "apply", "-f", f.claimOf(t, "pay", shop))
		if err == nil || !strings.Contains(err.Error(), "the hostPath must be") {
			t.Errorf("kubectl apply ends with %v, want the message of the policy", err)
		}
	})
	t.Run("a recreated claim takes no foreign volume", func(t *testing.T) {
		ns := f.namespace(t, "recreated")
		claim := f.claimOf(t, ns, ns)
		f.admin(t, "apply", "-f", claim)
		f.admin(t, "wait", "pvc/coredump", "-n", ns, "--for=jsonpath={.status.phase}=Bound")
		f.apply(t, foreignVolume)
		defer f.admin(t, "delete", "pv/archive", "--wait=false")
		f.admin(t, "wait", "pv/archive", "--for=jsonpath={.status.phase}=Available")
		f.admin(t, "delete", "pvc/coredump", "-n", ns)
		f.admin(t, "apply", "-f", claim)
		await(t, func(context.Context) error {
			if f.admin(t, "get", "events", "-n", ns, "--field-selector=reason=FailedBinding", "--output=name") == "" {
				return fmt.Errorf("want that the claim fails to bind:\n%s", f.admin(t, "get", "pv"))
			}
			return nil
		})
	})
	t.Run("a pod without subPathExpr gets its core", func(t *testing.T) {
		whole := example(lab, "whole")
		whole.Spec.Containers[0].VolumeMounts[0].SubPathExpr = ""
		f.crashIn(t, start(t, whole))
		d := f.awaitDumps(t, users[lab], &corev1.Pod{Namespace: lab, Name: "unknown"}, 1)[0]
		f.download(t, users[lab], d)
		if aside, _ := filepath.Glob(filepath.Join(watched, ".aside/*")); len(aside) > 0 {
			t.Errorf("the quarantine has %q, want nothing", aside)
		}
	})
	t.Run("a tenant fills the disk", func(t *testing.T) {
		victim := start(t, example(shop, "victim"))
		before := f.metrics(t)
		f.admin(t, "exec", "-n", office, "spy", "--", "sh", "-c", "dd if=/dev/zero of="+watched+"/filler bs=1M 2>/dev/null; true")
		f.crashIn(t, victim)
		await(t, func(ctx context.Context) error { return f.event(ctx, shop, victim.Name, "CoreDumpSuppressed") })
		f.awaitCount(t, before, `coredump_nodehandler_set_aside_total{reason="not-a-core"}`, 1)
		f.awaitStatus(t, 1, "0 of 1", "CoreDumpDiskFull", "less than 1 MiB")

		command := f.commandIn(t, "docs/runbook.md", `find /var/coredump/NAMESPACE .*`)
		mustRun(t, "sh", "-c", strings.Replace(command, "NAMESPACE", office, 1))
		f.crashIn(t, victim)
		expectCore(t, victim)
	})
}

// claimOf returns a file with claim.yaml for a namespace, and with a directory below the hostPath.
func (f *fixture) claimOf(t *testing.T, namespace, dir string) string {
	t.Helper()
	manifest, err := os.ReadFile(filepath.Join(f.repo, "artifacts/examples/claim.yaml"))
	required.NoError(t, err)
	name := filepath.Join(t.TempDir(), "claim.yaml")
	text := strings.NewReplacer("coredump/"+shop, "coredump/"+dir, shop, namespace).Replace(string(manifest))
	required.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

// stopNodeHandlers removes the pod of the node handler until resume is called.
func (f *fixture) stopNodeHandlers(t *testing.T) (resume func()) {
	t.Helper()
	handler, err := f.handlerPod(t.Context())
	required.NoError(t, err)
	selectNodes := func(value string) {
		f.admin(t, "patch", "daemonset/coredump-nodehandler", "-n", cluster.SystemNamespace,
			`--patch={"spec": {"template": {"spec": {"nodeSelector": {"example.com/none": `+value+`}}}}}`)
	}
	selectNodes(`"true"`)
	f.admin(t, "wait", "pod/"+handler.Name, "-n", handler.Namespace, "--for=delete", "--timeout=2m")
	return func() {
		selectNodes("null")
		f.awaitReady(t)
	}
}
