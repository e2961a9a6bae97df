// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// crashes lists the crashes of a pod through the API.
func (f *fixture) crashes(ctx context.Context, config, namespace, pod string) ([]v1alpha1.PodCrash, error) {
	return f.selectCrashes(ctx, config, namespace, "spec.podName="+pod)
}

// selectCrashes lists the crashes of a namespace, newest first. The field selector can be empty.
func (f *fixture) selectCrashes(ctx context.Context, config, namespace, selector string) ([]v1alpha1.PodCrash, error) {
	out, err := f.get(ctx, config, api+"/namespaces/"+namespace+"/podcrashes?fieldSelector="+url.QueryEscape(selector))
	var list v1alpha1.PodCrashList
	if err == nil {
		err = json.Unmarshal(out, &list)
	}
	return list.Items, err
}

// awaitCrashes waits until the API has n crashes of the pod with this state of the core.
func (f *fixture) awaitCrashes(t *testing.T, config string, pod *corev1.Pod, state v1alpha1.CoreState, n int) (found []v1alpha1.PodCrash) {
	t.Helper()
	await(t, func(ctx context.Context) error {
		all, err := f.crashes(ctx, config, pod.Namespace, pod.Name)
		found = nil
		for _, c := range all {
			if c.Status.Core.State == state {
				found = append(found, c)
			}
		}
		if err == nil && len(found) != n {
			err = fmt.Errorf("%d of %d crashes are %s, want %d", len(found), len(all), state, n)
		}
		return err
	})
	return found
}

// testCrashIsKnownFirst checks that users read the stack of a crash while its core is still on the
// way to the store. The node handler must use the proxy.
func (p *storeProxy) testCrashIsKnownFirst(t *testing.T, m mode) {
	f := &shared
	ns := f.namespace(t, string(m.mode)+"-first")
	user, other := f.user(t, ns), f.user(t, f.namespace(t, string(m.mode)+"-first-other"))
	upload := p.hold(t, ns)
	pod := f.create(t, m, crashing(ns, "large", "/crash", "-m", "512", "-t", "3"))
	crash := f.awaitCrashes(t, user, pod, v1alpha1.CorePending, 1)[0]
	dumps, err := f.dumps(t.Context(), user, ns, pod.Name)
	if err != nil || len(dumps) > 0 {
		t.Errorf("the crash was not known before its dump: %d dumps, %v", len(dumps), err)
	}
	if s := crash.Status.Summary; s == nil || !strings.HasPrefix(s.Text, "null pointer in crash_here (crash.c:") || crash.Status.Core.Size < 512<<20 {
		t.Errorf("status = %+v, want a null pointer in crash_here, and a core of at least 512 MiB", crash.Status)
	}
	if crash.Spec.PodStartTime.IsZero() || crash.Spec.PodUID != string(pod.UID) {
		t.Errorf("spec = %+v, want a start time and the pod UID %s", crash.Spec, pod.UID)
	}
	if _, err := f.crashes(t.Context(), other, ns, pod.Name); err == nil {
		t.Error("a user can list the crashes of another namespace")
	}
	await(t, upload.checkReached)
	upload.release()
	d := f.awaitDump(t, m, user, pod)
	stored := f.awaitCrashes(t, user, pod, v1alpha1.CoreStored, 1)[0]
	if stored.Name != d.Name || stored.Name != crash.Name || stored.Status.Core.Size != d.Status.Size {
		t.Errorf("crash %s, then %s with %d bytes; dump %s has %d", crash.Name, stored.Name, stored.Status.Core.Size, d.Name, d.Status.Size)
	}
	if got, want := stored.Status.Summary.Text, d.Status.Summary.Text; got != want {
		t.Errorf("%q during the crash, %q from the core", got, want)
	}
	for _, pid := range nodeHandlers() {
		checkMemory(t, pid)
	}
}

// Only the first three of ten equal crashes have a core. Repeats are collected for some seconds,
// and a new node handler stores those that the previous one has collected.
func TestEachCrashIsRecordedOnce(t *testing.T) {
	f := &shared
	f.deploy(t, pipe.with(exactHourlyLimits))
	ns := f.namespace(t, "recorded")
	user := f.user(t, ns)
	f.create(t, pipe, crashing(ns, "loop", "/crash", "-c", "10", "-p", "300"))
	states := map[v1alpha1.CoreState]int{}
	count := func(least int) func(context.Context) error {
		return func(ctx context.Context) error {
			all, err := f.crashes(ctx, user, ns, "loop")
			if err != nil {
				return err
			}
			clear(states)
			n := 0
			for _, c := range all {
				states[c.Status.Core.State]++
				n++
				if c.Status.Repeats != nil {
					n += int(c.Status.Repeats.Count)
				}
				if c.Status.Summary == nil || !strings.HasPrefix(c.Status.Summary.Text, "null pointer in crash_here (crash.c:") {
					return fmt.Errorf("%s has the summary %+v", c.Name, c.Status.Summary)
				}
			}
			if n < least || n > 10 || states[v1alpha1.CoreStored] != 3 {
				return fmt.Errorf("%d crashes, want %d to 10; records by state: %v", n, least, states)
			}
			return nil
		}
	}
	f.awaitPod(t, ns, "loop", podEnded)
	await(t, count(4))
	f.killNodeHandler(t)
	await(t, count(10))
	if states[v1alpha1.CoreMissing] >= 7 || states[v1alpha1.CorePending] != 0 {
		t.Errorf("records by state: %v, want none pending, and shared ones for the 7 crashes without a core", states)
	}
}
