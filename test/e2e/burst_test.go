// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/capture"
)

func pool(namespace, name string, args ...string) *corev1.Pod {
	pod := crashing(namespace, name, append([]string{"/pool"}, args...)...)
	pod.Spec.Containers[0].Image = poolImage
	return pod
}

func TestP5_BurstsOfOneTenantCostAnotherNoCore(t *testing.T) {
	f := &shared
	f.load(t, poolImage)
	defaultCaptures := fmt.Sprint("--max-captures=", capture.DefaultConfig().MaxConcurrent)
	for _, c := range []struct {
		m       mode
		workers int
	}{{socket, 100}, {pipe, 10}, {pipe, 20}} {
		name := fmt.Sprintf("%s-%d", c.m.mode, c.workers)
		t.Run(name, func(t *testing.T) {
			f.deploy(t, c.m.with(defaultCaptures))
			f.awaitReady(t)
			noisy := f.create(t, c.m, pool(f.namespace(t, "noisy-"+name), "pool", "burst", fmt.Sprint(c.workers)))
			ns := f.namespace(t, "quiet-"+name)
			user := f.user(t, ns)
			f.awaitPod(t, noisy.Namespace, noisy.Name, podRunning)
			f.checkTenBugs(t, user, f.create(t, c.m, pool(ns, "pool", "single", "10")))
			f.admin(t, "delete", "pod", "-n", noisy.Namespace, noisy.Name)
			await(t, func(context.Context) error { return emptySpool() })
			for _, pid := range nodeHandlers() {
				checkMemory(t, pid)
			}
		})
	}
}

// checkTenBugs checks that each crash of "pool single 10" has its stack and a complete core.
func (f *fixture) checkTenBugs(t *testing.T, user string, pod *corev1.Pod) {
	t.Helper()
	f.awaitCrashes(t, user, pod, v1alpha1.CoreStored, 10)
	var got, want []string
	for i, d := range f.awaitDumps(t, user, pod, 10) {
		if d.Status.Truncated || d.Status.Summary == nil {
			t.Fatalf("%s has the status %+v, want a complete core with a summary", d.Name, d.Status)
		}
		cause, _, _ := strings.Cut(d.Status.Summary.Text, " (")
		got = append(got, cause)
		want = append(want, fmt.Sprint("null pointer in bug", i))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the dumps have the causes %q, want %q", got, want)
	}
}
