// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

// checkThreadIDs checks that the summary and the core of the only snapshot of /deadlock have the
// thread IDs that the program sees.
func (f *fixture) checkThreadIDs(t *testing.T, user string, pod *corev1.Pod) {
	t.Helper()
	pid, err := processOf(pod, "deadlock")
	required.NoError(t, err)
	status, err := onNode(`cat /proc/$1/task/*/status`, pid)
	required.NoError(t, err)
	want := submatches(`NSpid:.*\t(\d+)`, status)
	d := f.awaitDumps(t, user, pod, 1)[0]
	info, _, _ := f.runPlugin(t, user, "info", "--all", d.Name, "-n", pod.Namespace)
	threads := gdb(t, program("deadlock"), f.download(t, user, d), "info threads")
	if got := submatches(`(?i)\b(?:thread|PID:) +(\d+)`, info); !slices.Equal(got, want) {
		t.Errorf("info shows the threads %v, want %v:\n%s", got, want, info)
	}
	if got := submatches(`LWP (\d+)`, threads); !slices.Equal(got, want) {
		t.Errorf("gdb shows the threads %v, want %v:\n%s", got, want, threads)
	}
}

// submatches returns the different texts that the group of a regular expression matches, sorted.
func submatches(pattern, text string) (all []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// startDeadlock runs /deadlock with mib MiB of memory and a limit of 16 MiB more. It returns when
// the program is ready.
func (f *fixture) startDeadlock(t *testing.T, m mode, ns, name string, mib int64, args ...string) *corev1.Pod {
	t.Helper()
	pod := hanging(ns, name, deadlock.image, append([]string{"/deadlock", fmt.Sprint(mib)}, args...)...)
	pod.Spec.Containers[0].Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: *resource.NewQuantity((mib+16)<<20, resource.BinarySI)}
	pod = f.create(t, m, pod)
	f.awaitHealth(t, pod)
	return pod
}

// The program rewrites all its memory, of which a second copy would not fit into the container. The
// virtual machine is usually too slow to make this core exact without the annotation.
func (f *fixture) testExactSnapshotAtMemoryLimit(t *testing.T, m mode) {
	const mib = 64
	ns := f.namespace(t, "exact")
	user := f.user(t, ns)
	pod := f.startDeadlock(t, m, ns, "full", mib, "rewrite")
	f.admin(t, "annotate", "pod", "-n", ns, pod.Name, "coredump.example.io/snapshot=app,1", "coredump.example.io/snapshot-exact=app,1")
	d := f.awaitDumps(t, user, pod, 1)[0]
	f.checkUnharmed(t, pod)
	f.admin(t, "delete", "pod", "-n", ns, pod.Name, "--now", "--wait=false") // it keeps a CPU busy
	t.Logf("%+v", d.Status.Snapshot)
	if s := d.Status.Snapshot; s == nil || !s.Exact || s.PauseMilliseconds == 0 {
		t.Errorf("the record says %+v, want an exact core and its pause", s)
	}
	file := filepath.Join(t.TempDir(), "memory")
	out := gdb(t, program("deadlock"), f.download(t, user, d), "dump binary memory "+file+" memory memory+size")
	memory, err := os.ReadFile(file)
	if err != nil || len(memory) != mib<<20 {
		t.Fatalf("the core has %d bytes of the memory (%v), want %d MiB\n%s", len(memory), err, mib, out)
	}
	if values := slices.Compact(slices.Sorted(slices.Values(slices.Compact(memory)))); len(values) > 2 {
		t.Errorf("the memory has the values %v, want those of at most two rounds", values)
	}
}

// A liveness probe can end the container at any time.
func testKilledDuringSnapshot(t *testing.T, m mode) {
	f := &shared
	f.awaitReady(t)
	ns := f.namespace(t, string(m.mode)+"-killed-snapshot")
	user := f.user(t, ns)
	f.admin(t, "create", "rolebinding", "-n", ns, "edit", "--clusterrole=edit", "--user="+ns+"-developer")
	pod := f.startDeadlock(t, m, ns, "killed", 512)
	pid, err := processOf(pod, "deadlock")
	required.NoError(t, err)
	killed := make(chan error, 1)
	go func() {
		const script = `until [ "$(find "$2"/.spool/incoming -name "$3" -size +16M)" ]; do kill -0 "$1"; done
			kill -KILL "$1"`
		_, err := onNode(script, pid, watched, spool.HeadFile)
		killed <- err
	}()
	out, errs, code := f.runPlugin(t, user, "snapshot", pod.Name, "-n", ns)
	if err := <-killed; err != nil {
		t.Fatalf("the process was not killed during the copy: %v", err)
	}
	if code != 0 || !strings.Contains(out, deadlock.function) {
		t.Errorf("exit code %d, want the stacks with %q:\n%s%s\n%s", code, deadlock.function, out, errs, f.handlerLog())
	}
	var crash v1alpha1.PodCrash
	await(t, func(ctx context.Context) error {
		all, err := f.crashes(ctx, user, ns, pod.Name)
		if err != nil || len(all) != 1 || all[0].Status.Core.State == v1alpha1.CorePending {
			return fmt.Errorf("%d records (%v), want one that says what became of the core", len(all), err)
		}
		crash = all[0]
		return nil
	})
	t.Logf("%+v\n%s", crash.Status.Core, errs)
	if crash.Status.Core.Message == "" {
		t.Errorf("%+v: want the reason why the core is missing or truncated", crash.Status.Core)
	}
	if info, _, _ := f.runPlugin(t, user, "info", crash.Name, "-n", ns); !strings.Contains(info, deadlock.function) {
		t.Errorf("the final record lacks the stacks with %q:\n%s", deadlock.function, info)
	}
}
