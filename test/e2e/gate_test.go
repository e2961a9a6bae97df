// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/test/required"
)

// gateImage is the image of deployment/checkout without its tag. Only the version v1 works.
const gateImage = "registry.example.com/shop/gate"

// newCrash is the end of the sentence about the version v2.
const newCrash = ", only in v2; nodes saw no such crash in the 41 days before that\n"

// A Deployment gets a new image that crashes, and is rolled back.
func TestGateStopsARolloutThatCrashes(t *testing.T) {
	f := sideBySide(t)
	for tag, name := range map[string]string{"v1": "pause", "v2": "crash", "v3": "crash"} {
		if err := f.node.LoadImage(t.Context(), gateImage+":"+tag, image.Image{Files: map[string]string{"app/server": program(name)}}); err != nil {
			t.Fatal(err)
		}
	}
	ns := f.namespace(t, "gate")
	user := f.user(t, ns)
	f.admin(t, "create", "rolebinding", "-n", ns, "view", "--clusterrole=view", "--user="+ns+"-developer")
	gate := func(code int, want string) {
		t.Helper()
		await(t, func(context.Context) error {
			out, errs, got := f.runPlugin(t, user, "gate", "deployment/checkout", "-n", ns)
			if got != code || !strings.Contains(out+errs, want) {
				return fmt.Errorf("exit code %d, want %d with %q:\n%s%s", got, code, want, out, errs)
			}
			return nil
		})
	}

	gate(4, "stored crash is named deployment/checkout")
	f.admin(t, "create", "deployment", "-n", ns, "checkout", "--image="+gateImage+":v1", "--replicas=2", "--", "/app/server")
	f.admin(t, "rollout", "status", "-n", ns, "deployment/checkout", "--timeout=2m")
	f.oldCrash(t, ns)
	gate(0, "with 2 new pods of deployment/checkout")

	f.admin(t, "set", "image", "-n", ns, "deployment/checkout", "*="+gateImage+":v2")
	gate(8, newCrash+"Cause: null pointer in crash_here")
	testExampleForArgoRollouts(t, ns)

	f.admin(t, "rollout", "undo", "-n", ns, "deployment/checkout")
	f.admin(t, "rollout", "status", "-n", ns, "deployment/checkout", "--timeout=2m")
	gate(0, "with 2 new pods of deployment/checkout")
	await(t, func(context.Context) error {
		groups, _, _ := f.runPlugin(t, user, "list", "--group", "-n", ns, "-o", "name")
		info := ""
		for group := range strings.Lines(groups) {
			out, errs, _ := f.runPlugin(t, user, "info", "--all", strings.TrimSpace(group), "-n", ns)
			info += out + errs
		}
		for _, want := range []string{
			"\nnull pointer in crash_here", "New in:       version v2\n", "Ended with:   version v1\n", "kubectl coredump debug checkout-",
		} {
			if !strings.Contains(info, want) {
				return fmt.Errorf("no %q in\n%s", want, info)
			}
		}
		return nil
	})
	testDocumentedPipeline(t, ns)
}

func TestGateNeverPassesWhatDoesNotRun(t *testing.T) {
	f := sideBySide(t)
	f.load(t, shellImage)
	ns := f.namespace(t, "not-running")
	user := f.user(t, ns)
	f.admin(t, "create", "rolebinding", "-n", ns, "view", "--clusterrole=view", "--user="+ns+"-developer")
	f.admin(t, "create", "-n", ns, "-f", "testdata/not-running.yaml")
	gate := func(name string, code int, want string, flags ...string) {
		t.Helper()
		await(t, func(context.Context) error {
			out, errs, got := f.runPlugin(t, user, append([]string{"gate", "deployment/" + name, "-n", ns}, flags...)...)
			if out += errs; got != code || !regexp.MustCompile(want).MatchString(out) || strings.Contains(out, "password") {
				return fmt.Errorf("gate %s: exit code %d, want %d with %q, and no password:\n%s", name, got, code, want, out)
			}
			t.Logf("gate %s %v: exit code %d\n%s", name, flags, got, out)
			return nil
		})
	}

	f.admin(t, "rollout", "status", "-n", ns, "deployment/typo", "--timeout=2m")
	gate("typo", 0, "no crash")
	f.admin(t, "set", "image", "-n", ns, "deployment/typo", "app="+shellImage+".O")
	gate("typo", 4, `no new pod .* has started.*\n.*cannot start.*\n  kubelet: .*shell:1\.O`)
	gate("no-secret", 4, `kubelet: secret "absent" not found`)
	gate("no-volume", 4, `kubelet: MountVolume.*secret "absent" not found`)
	gate("nowhere", 4, `scheduler: .*node affinity/selector`)
	gate("probe", 8, `crashes \(liveness probe failed`)
	f.admin(t, "wait", "-n", ns, "pod", "-l", "app=late", "--for=jsonpath={.status.containerStatuses[0].restartCount}=3", "--timeout=2m")
	gate("late", 0, "(no crash|passes, but).*1 container ended with only an exit code")
}

// testDocumentedPipeline runs the script in docs/rollouts.md with a bad and a good image.
func testDocumentedPipeline(t *testing.T, ns string) {
	f := &shared
	document, err := os.ReadFile(filepath.Join(f.repo, "docs", "rollouts.md"))
	required.NoError(t, err)
	_, script, _ := strings.Cut(string(document), "```bash\n")
	script, _, _ = strings.Cut(script, "```")
	run := func(tag, wait string, code int, want string) {
		t.Helper()
		adapt := strings.NewReplacer("-n shop", "-n "+ns, " app=", " gate=", "--wait=5m", "--wait="+wait)
		cmd := exec.CommandContext(t.Context(), "bash", "-c", adapt.Replace(script))
		cmd.Env = append(os.Environ(), "KUBECONFIG="+f.cluster.Admin, "PATH="+f.path(), "IMAGE="+gateImage+":"+tag)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Fatalf("the pipeline for %s: %v; want exit code %d and %q:\n%s", tag, err, code, want, out)
		}
	}
	run("v3", "5m", 8, "Changed in version v3: image v1 → v3\n") // v2 had its bug too, but was rolled back
	if got := f.admin(t, "get", "-n", ns, "deployment/checkout", "-o", "wide"); !strings.Contains(got, gateImage+":v1") {
		t.Errorf("want that the pipeline has returned to v1:\n%s", got)
	}
	run("v1", "1s", 0, "no crash in ")
}

// countCrashes stores the object in which gc says since when all crashes of the cluster are
// counted. Otherwise, the first run of gc in this suite would begin to count, and earlier crashes
// would prove nothing.
func (f *fixture) countCrashes(ctx context.Context, since time.Time) error {
	client, err := f.cluster.Client(f.cluster.Admin)
	if err != nil {
		return err
	}
	system, err := client.CoreV1().Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
	if err != nil {
		return err
	}
	data, err := json.Marshal(map[string]time.Time{"since": since})
	if err != nil {
		return err
	}
	return f.store.Put(ctx, history.Prefix+string(system.UID)+".json", data)
}

// oldCrash stores the record of another bug, which crashed the first version of deployment/checkout
// 41 days ago. It proves that crashes were recorded since then.
func (f *fixture) oldCrash(t *testing.T, ns string) {
	t.Helper()
	namespace, err1 := f.client(t).CoreV1().Namespaces().Get(t.Context(), ns, metav1.GetOptions{})
	pods, err2 := f.client(t).CoreV1().Pods(ns).List(t.Context(), metav1.ListOptions{LabelSelector: "app=checkout"})
	if err := errors.Join(err1, err2); err != nil || len(pods.Items) == 0 {
		t.Fatalf("%d pods, %v", len(pods.Items), err)
	}
	crash, key := oldCrashOf(&pods.Items[0], time.Now().Add(-41*24*time.Hour-time.Hour))
	key.Owner = string(namespace.UID)
	crash.Spec.NamespaceUID = string(namespace.UID)
	f.storeCrash(t, key, crash)
}

func (f *fixture) storeCrash(t *testing.T, key storage.CrashKey, crash *v1alpha1.PodCrash) {
	t.Helper()
	bucket, err := drivers.Open(t.Context(), f.store.URL())
	if err == nil {
		err = storage.NewCrashes(bucket).Put(t.Context(), key, crash)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func oldCrashOf(pod *corev1.Pod, at time.Time) (*v1alpha1.PodCrash, storage.CrashKey) {
	owner := pod.OwnerReferences[0]
	key := storage.Key{Namespace: pod.Namespace, Pod: pod.Name, Container: "gate", ID: storage.NewID(at, pod.Name)}
	c := &v1alpha1.PodCrash{Namespace: pod.Namespace, Name: key.Name(), Labels: pod.Labels}
	started := metav1.NewTime(at.Add(-time.Hour))
	c.Spec.PodName = pod.Name
	c.Spec.PodUID = "old"
	c.Spec.ContainerName = key.Container
	c.Spec.PodStartTime = &started
	c.Spec.Image = pod.Spec.Containers[0].Image
	c.Spec.NodeName = pod.Spec.NodeName
	c.Spec.Owner = &v1alpha1.OwnerReference{APIVersion: owner.APIVersion, Kind: owner.Kind, Name: owner.Name, UID: string(owner.UID)}
	c.Spec.Process = v1alpha1.Process{Executable: "/app/server", Signal: 6, SignalName: "SIGABRT", Time: metav1.NewTime(at)}
	c.Status.Core = v1alpha1.CoreStatus{State: v1alpha1.CoreMissing, Reason: "rate-limit"}
	c.Status.Summary = &v1alpha1.CrashSummary{Text: "SIGABRT in old_bug", Frames: []v1alpha1.CrashFrame{{Function: "old_bug", Module: "/app/server"}}}
	return c, storage.CrashKey{Namespace: key.Namespace, ID: key.ID, PodHash: storage.HashPod(pod.Name)}
}
