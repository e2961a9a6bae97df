// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/optout"
)

// wallet is a pod with a secret in its memory, which requests a copy of its cores.
type wallet struct {
	*corev1.Pod
	sleep int // the PID of a process with the secret
}

// newWallet starts a wallet in a new namespace. label and annotation are the values of capture.
func (f *fixture) newWallet(t *testing.T, name, label, annotation string) wallet {
	t.Helper()
	ns := f.namespace(t, name)
	f.admin(t, "label", "namespace", ns, optout.Key+"="+label)
	annotations := map[string]string{}
	if annotation != "" {
		annotations[optout.Key] = annotation
	}
	withCopy := mode{pod: func(pod *corev1.Pod) {
		model := copying(t, ns, pod.Name)
		maps.Copy(pod.Annotations, model.Annotations)
		pod.Spec.Volumes = model.Spec.Volumes
		pod.Spec.Containers[0].VolumeMounts = model.Spec.Containers[0].VolumeMounts
	}}
	pod, sleep := f.startWallet(t, withCopy, ns, "echo started", annotations)
	f.awaitPod(t, ns, pod.Name, podRunning)
	return wallet{pod, sleep}
}

func (w wallet) crash(t *testing.T) {
	t.Helper()
	crashOnNode(t, w.sleep)
	shared.awaitEnd(t, w.Pod)
}

func (w wallet) copies() []string {
	files, _ := filepath.Glob(filepath.Join(w.Spec.Volumes[0].HostPath.Path, "*core*"))
	return files
}

// checkSecretIsNowhere waits until the node has dropped the core of the wallet.
func (w wallet) checkSecretIsNowhere(t *testing.T) {
	t.Helper()
	f := &shared
	f.awaitCount(t, samples{}, `coredump_nodehandler_suppressed_total{namespace="`+w.Namespace+`",reason="opted-out"}`, 1)
	await(t, func(context.Context) error { return emptySpool() })
	tenant{w.Namespace, w.Pod, w.Pod}.checkNothingStored(t)
	if stored, copies := f.storeHasKey(t, w.Namespace), w.copies(); stored || copies != nil {
		t.Errorf("the store has the secret: %t, and the pod has the copies %q, want neither", stored, copies)
	}
}

// awaitAdviceForIgnoredPod waits for the Event about an ignored annotation capture=enabled.
func (f *fixture) awaitAdviceForIgnoredPod(t *testing.T, namespace string) {
	t.Helper()
	await(t, func(context.Context) error {
		events := f.admin(t, "get", "events", "-n", namespace, "--field-selector=reason="+coredump.InvalidSettingReason)
		if !strings.Contains(events, optout.Key+"="+optout.AnnotatedPods) {
			return fmt.Errorf("no Event names %s:\n%s", optout.AnnotatedPods, events)
		}
		return nil
	})
}

func TestPodCannotOverrideTheOptOutOfItsNamespace(t *testing.T) {
	f := alone(t)
	t.Run("snapshot and crash", func(t *testing.T) {
		w := f.newWallet(t, "vault", optout.Disabled, optout.Enabled)
		if _, errs, code := f.runPlugin(t, f.cluster.Admin, "snapshot", w.Name, "-n", w.Namespace); code != 1 || !strings.Contains(errs, "opted out") {
			t.Errorf("snapshot exits with %d and prints %q, want 1 and the opt-out", code, errs)
		}
		f.awaitAdviceForIgnoredPod(t, w.Namespace)
		w.crash(t)
		w.checkSecretIsNowhere(t)
		if out, errs, _ := f.runPlugin(t, f.cluster.Admin, "info", w.Name, "-n", w.Namespace); !strings.Contains(out+errs, "no record, because the pod or its namespace has opted out") {
			t.Errorf("info does not name the opt-out as the reason:\n%s%s", out, errs)
		}
	})
	t.Run("crash while the node handler is down", func(t *testing.T) {
		w := f.newWallet(t, "vault-down", optout.Disabled, optout.Enabled)
		restore := f.removeNodeHandler(t)
		w.crash(t)
		restore()
		f.awaitReady(t)
		w.checkSecretIsNowhere(t)
		f.awaitAdviceForIgnoredPod(t, w.Namespace)
	})
	t.Run("annotated-pods", func(t *testing.T) {
		plain := f.newWallet(t, "plain-pod", optout.AnnotatedPods, "")
		w := f.newWallet(t, "annotated-pod", optout.AnnotatedPods, optout.Enabled)
		if out, errs, code := f.runPlugin(t, f.cluster.Admin, "snapshot", w.Name, "-n", w.Namespace); code != 0 {
			t.Errorf("snapshot exits with %d, want 0:\n%s%s", code, out, errs)
		}
		plain.crash(t)
		w.crash(t)
		dumps := slices.DeleteFunc(f.awaitDumps(t, f.cluster.Admin, w.Pod, 2), func(d v1alpha1.CoreDump) bool { return d.Spec.Process.Snapshot })
		out := gdb(t, "/bin/sleep", f.download(t, f.cluster.Admin, dumps[0]), "x/20000s $sp", "echo")
		if !strings.Contains(out, "KEY="+walletKey) || !f.storeHasKey(t, w.Namespace) || w.copies() == nil {
			t.Errorf("gdb or the search in the store misses the secret, or the pod has no copy: %q", w.copies())
		}
		plain.checkSecretIsNowhere(t)
		if n := f.countEvents(t, plain.Pod, "CoreDump") + f.countEvents(t, w.Pod, coredump.InvalidSettingReason); n > 0 {
			t.Errorf("%d Events about the other pod or about invalid settings, want none", n)
		}
	})
}
