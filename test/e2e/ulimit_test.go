// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/test/required"
)

// walletSecret computes walletKey, so that only the memory of the pod has it.
const (
	walletSecret = `export KEY=$((7*191))planted$((11*13)); `
	walletScript = walletSecret + `sleep 1000; exit $?`
	walletKey    = "1337planted143"
)

// startWallet runs Debian's sh and sleep with a secret, after the command limit.
func (f *fixture) startWallet(t *testing.T, m mode, ns, limit string, annotations map[string]string) (pod *corev1.Pod, sleep int) {
	t.Helper()
	f.load(t, shellImage)
	pod = crashing(ns, "wallet", "sh", "-c", limit+"; "+walletScript)
	pod.Annotations = annotations
	pod.Spec.Containers[0].Image = shellImage
	pod = f.create(t, m, pod)
	await(t, func(context.Context) (err error) {
		sleep, err = processOf(pod, "sleep")
		return err
	})
	return pod, sleep
}

// crashOnNode sends SIGSEGV to a process of the node, which can be a virtual machine.
func crashOnNode(t *testing.T, pid int) {
	t.Helper()
	_, err := onNode(`kill -SEGV "$1"`, pid)
	required.NoError(t, err)
}

// storeHasKey reports whether an object of the namespace, or an unidentified one, has walletKey.
func (f *fixture) storeHasKey(t *testing.T, ns string) bool {
	t.Helper()
	const script = `find "$1" -type f \( -path "*/$2/*" -o -path '*/_unknown/*' \) -exec zstd -dcf {} +`
	out, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", f.store.Data(), ns).Output()
	required.NoError(t, err)
	return bytes.Contains(out, []byte(walletKey))
}

func testHardLimitOfZero(t *testing.T, m mode) {
	f := &shared
	const advice = admission.KeyCapture + "=enabled"
	ns := f.namespace(t, string(m.mode)+"-ulimit")
	user := f.user(t, ns)
	f.admin(t, "create", "rolebinding", "-n", ns, "edit", "--clusterrole=edit", "--user="+ns+"-developer")
	pod, sleep := f.startWallet(t, m, ns, "ulimit -c 0", nil)
	f.awaitPod(t, ns, pod.Name, podRunning)
	says := func(args ...string) {
		t.Helper()
		out, errs, code := f.runPlugin(t, user, append(args, "-n", ns)...)
		if text := strings.Join(strings.Fields(out+errs), " "); !strings.Contains(text, "ulimit -c 0") || !strings.Contains(text, advice) {
			t.Errorf("%s exits with %d and prints %q, want the limit and the annotation", args, code, text)
		}
	}
	says("snapshot", pod.Name)
	crashOnNode(t, sleep)
	for _, c := range f.awaitCrashes(t, user, pod, v1alpha1.CoreMissing, 2) {
		if s := c.Status; s.Core.Reason != "ulimit" || s.Summary == nil || len(s.Summary.Frames) == 0 || s.Group == "" && !c.Spec.Process.Snapshot {
			t.Errorf("the record has the status %+v, want the reason ulimit, a stack and a group", s)
		}
	}
	says("info", pod.Name)
	says("download", pod.Name, "-o", t.TempDir())
	await(t, func(context.Context) error {
		if events := f.admin(t, "get", "events", "-n", ns, "--field-selector=reason=CoreDumpSuppressed"); !strings.Contains(events, advice) {
			return fmt.Errorf("no Event names the annotation:\n%s", events)
		}
		return nil
	})
	if f.storeHasKey(t, ns) {
		t.Error("the store has the secret of a process under ulimit -c 0")
	}

	for name, limit := range map[string]string{"annotated": "ulimit -c 0", "soft": "ulimit -S -c 0", "small": "ulimit -c 16"} {
		ns := f.namespace(t, string(m.mode)+"-ulimit-"+name)
		user := f.user(t, ns)
		annotations := map[string]map[string]string{"annotated": {admission.KeyCapture: admission.Enabled}}
		pod, sleep := f.startWallet(t, m, ns, limit, annotations[name])
		f.awaitPod(t, ns, pod.Name, podRunning)
		crashOnNode(t, sleep)
		core := f.download(t, user, f.awaitDumps(t, user, pod, 1)[0])
		if out := gdb(t, "/bin/sleep", core, "x/20000s $sp", "echo"); !strings.Contains(out, "KEY="+walletKey) || !f.storeHasKey(t, ns) {
			t.Errorf("%s: gdb or the search in the store does not find the secret, want a whole core", name)
		}
	}
}

func testOptOutInTheDumpDirectory(t *testing.T) {
	f := &shared
	bank, shop := f.namespace(t, "file-bank"), f.namespace(t, "file-shop")
	f.admin(t, "label", "namespace", bank, admission.KeyCapture+"=disabled")
	pods := map[string]*corev1.Pod{}
	for _, ns := range []string{bank, shop} {
		pod, sleep := f.startWallet(t, file, ns, "ulimit -c unlimited", map[string]string{admission.KeyCapture: admission.Enabled})
		pods[ns] = pod
		crashOnNode(t, sleep)
	}
	user := f.user(t, shop)
	f.download(t, user, f.awaitDumps(t, user, pods[shop], 1)[0])
	f.awaitHandlerLog(t, fmt.Sprintf(`Removed dump without an upload" reason="the pod or its namespace opted out of core dumps" namespace=%q`, bank))
	f.awaitAdviceForIgnoredPod(t, bank)
	tenant{bank, pods[bank], pods[bank]}.checkNothingStored(t)
	if left, _ := filepath.Glob(filepath.Join(watched, bank, "*/*/*")); len(left) > 0 || f.storeHasKey(t, bank) || !f.storeHasKey(t, shop) {
		t.Errorf("the node has the files %q, want none, and only the neighbor's secret in the store", left)
	}
}
