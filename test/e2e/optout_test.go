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
	"syscall"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/test/required"
)

// tenant is a namespace with a pod that dumps core after SIGTERM, and one that is killed.
type tenant struct {
	ns           string
	core, killed *corev1.Pod
}

func (f *fixture) newTenant(t *testing.T, name string) tenant {
	t.Helper()
	ns := f.namespace(t, name)
	killed := crashing(ns, "killed", "/crash", "-s", "1000")
	killed.Spec.RestartPolicy = corev1.RestartPolicyAlways
	return tenant{ns, f.create(t, pipe, crashing(ns, "core", "/crash", "-w")), f.create(t, pipe, killed)}
}

// crash ends both pods, and waits until the core is captured.
func (n tenant) crash(t *testing.T) {
	t.Helper()
	for pod, signal := range map[*corev1.Pod]syscall.Signal{n.killed: syscall.SIGKILL, n.core: syscall.SIGTERM} {
		pid, err := processOf(pod, "crash")
		required.NoError(t, err)
		required.NoError(t, syscall.Kill(pid, signal))
	}
	shared.awaitEnd(t, n.core)
}

// checkNothingStored checks that the bucket has no dump, program or record of the tenant.
func (n tenant) checkNothingStored(t *testing.T) {
	t.Helper()
	for _, pattern := range []string{"", "*", "*/*", "*/*/*", "*/*/*/*"} {
		if found, _ := filepath.Glob(filepath.Join(shared.store.Data(), pattern, n.ns)); found != nil {
			t.Errorf("the bucket has %v, want nothing of namespace %s", found, n.ns)
		}
	}
	if events := shared.countEvents(t, n.core, "CoreDumpCaptured") + shared.countEvents(t, n.killed, "ContainerCrashed"); events > 0 {
		t.Errorf("namespace %s has %d Events about its crashes, want none", n.ns, events)
	}
}

func TestLabelsOfRunningPodsApplyWithASlowOrUnavailableAPIServer(t *testing.T) {
	f := &shared
	api := f.deployBehindRelay(t, pipe.with("--capture-exits", "--store-modules"))
	for _, state := range []string{"slow", "down"} {
		t.Run(state, func(t *testing.T) {
			optedOut := f.newTenant(t, state+"-opted-out")
			limited := f.newTenant(t, state+"-limited")
			other := f.newTenant(t, state+"-other")
			all := []tenant{optedOut, limited, other}
			for _, n := range all {
				f.awaitPod(t, n.ns, n.core.Name, podRunning)
				f.awaitPod(t, n.ns, n.killed.Name, podRunning)
			}
			if state == "down" {
				api.setDown(true)
			} else {
				api.delay.Store(int64(time.Second))
				defer api.delay.Store(0)
			}
			f.admin(t, "label", "namespace", optedOut.ns, admission.KeyCapture+"=disabled")
			f.admin(t, "label", "namespace", limited.ns, admission.KeyMaxSize+"=20Ki")
			for _, n := range all {
				n.crash(t)
			}
			if state == "down" {
				f.killNodeHandler(t)
				for _, n := range all {
					n.checkNothingStored(t)
				}
				api.setDown(false)
			}

			checkCore(t, f.download(t, f.cluster.Admin, f.awaitDump(t, pipe, f.cluster.Admin, other.core)), 1, 1)
			if s := f.awaitDumps(t, f.cluster.Admin, limited.core, 1)[0].Status; !s.Truncated || s.Size > 20<<10 {
				t.Errorf("the dump of the limited namespace is %+v, want a truncated one of at most 20 KiB", s)
			}
			f.awaitCrashes(t, f.cluster.Admin, other.killed, v1alpha1.CoreMissing, 1)
			await(t, func(context.Context) error { return emptySpool() })
			optedOut.checkNothingStored(t)
		})
	}
	t.Run("snapshots", func(t *testing.T) {
		ns := f.namespace(t, "late-snapshots")
		pod := f.startDeadlock(t, pipe, ns, "cpp", 1)
		api.delay.Store(int64(time.Second))
		f.admin(t, "label", "namespace", ns, admission.KeyCapture+"=disabled")
		if _, errs, code := f.runPlugin(t, f.cluster.Admin, "snapshot", pod.Name, "-n", ns); code != 1 || !strings.Contains(errs, "opted out") {
			t.Errorf("snapshot exits with %d and prints %q, want 1 and the opt-out", code, errs)
		}
		f.admin(t, "label", "namespace", ns, "--overwrite", admission.KeyCapture+"=enabled")
		f.admin(t, "annotate", "pod", "-n", ns, pod.Name, "--overwrite", "coredump.example.io/snapshot=app,Unready",
			admission.KeyHelpers+"="+strings.Repeat("f,", 8500), admission.KeyMaxSize+"=200Ki")
		if s := f.awaitDumps(t, f.cluster.Admin, pod, 1)[0].Status; !s.Truncated || s.Size > 200<<10 {
			t.Errorf("the snapshot is %+v, want a truncated one of at most 200 KiB", s)
		}
		await(t, func(context.Context) error {
			if n := f.countEvents(t, pod, "CoreDumpInvalidSetting"); n != 2 {
				return fmt.Errorf("%d Events about invalid settings, want one for helpers and one for Unready", n)
			}
			return nil
		})
	})
}

// No node handler sees the pods of these Jobs.
func TestOptOutAppliesWhileTheNodeHandlerIsDown(t *testing.T) {
	f := alone(t)
	bank := f.namespace(t, "bank")
	f.admin(t, "label", "namespace", bank, admission.KeyCapture+"="+admission.Disabled)
	other := f.namespace(t, "not-opted-out")
	restore := f.removeNodeHandler(t)
	for _, ns := range []string{bank, other} {
		job := &batchv1.Job{Name: "report", Spec: batchv1.JobSpec{
			BackoffLimit: new(int32(0)), Template: corev1.PodTemplateSpec{Spec: crashing(ns, "", "/crash").Spec},
		}}
		_, err := f.client(t).BatchV1().Jobs(ns).Create(t.Context(), job, metav1.CreateOptions{})
		required.NoError(t, err)
		f.admin(t, "wait", "job/report", "-n", ns, "--for=condition=Failed", "--timeout="+waitTimeout.String())
		f.admin(t, "delete", "job/report", "-n", ns, "--cascade=foreground")
	}
	entryOf := func(ns string) string {
		metas, _ := filepath.Glob(filepath.Join(watched, ".spool/*/*/meta.json"))
		for _, name := range metas {
			if meta, _ := os.ReadFile(name); strings.Contains(string(meta), `"logDir":"`+ns+"_report-") {
				return filepath.Dir(name)
			}
		}
		return ""
	}
	waiting := entryOf(other)
	if entryOf(bank) == "" || waiting == "" {
		t.Fatal("want an entry with the log directory of each Job's pod")
	}
	defer os.RemoveAll(waiting) // it would wait for an hour
	// Until the kubelet removes the logs of a deleted pod, the container runtime can identify it.
	for _, ns := range []string{bank, other} {
		await(t, func(context.Context) error {
			if logs, _ := filepath.Glob("/var/log/pods/" + ns + "_*"); len(logs) > 0 {
				return fmt.Errorf("the node still has %q", logs)
			}
			return nil
		})
	}
	restore()
	await(t, func(context.Context) error {
		if entry := entryOf(bank); entry != "" {
			return fmt.Errorf("%s still waits, want it removed", entry)
		}
		return nil
	})
	f.awaitHandlerLog(t, fmt.Sprintf(`Suppressed dump; it is not stored" namespace=%q`, bank))
	tenant{bank, &corev1.Pod{}, &corev1.Pod{}}.checkNothingStored(t)
	if events := f.admin(t, "get", "events", "-n", bank); strings.Contains(events, "CoreDump") || entryOf(other) == "" {
		t.Errorf("want no Event about the core, and that the core of the other namespace waits:\n%s", events)
	}
}
