// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/spool"
)

func TestFlagsDecideWhichPodsAreCaptured(t *testing.T) {
	f := &shared
	m := pipe.with("--capture-default=disabled")
	f.deploy(t, m)
	before := f.metrics(t)
	cases := []struct {
		label, annotation string
		captured          bool
		pod               *corev1.Pod
	}{
		{captured: false},
		{annotation: admission.Enabled, captured: true},
		{label: admission.Disabled, annotation: admission.Enabled, captured: false},
		{label: admission.Enabled, annotation: admission.Disabled, captured: false},
		{label: admission.Enabled, captured: true},
	}
	for i, c := range cases {
		ns := f.namespace(t, "label-"+cmp.Or(c.label, "none")+"-pod-"+cmp.Or(c.annotation, "none"))
		if c.label != "" {
			f.admin(t, "label", "namespace", ns, admission.KeyCapture+"="+c.label)
		}
		pod := crashing(ns, "web", "/crash")
		if c.annotation != "" {
			pod.Annotations = map[string]string{admission.KeyCapture: c.annotation}
		}
		cases[i].pod = f.create(t, m, pod)
	}
	for _, c := range cases {
		if c.captured {
			f.awaitDump(t, m, f.cluster.Admin, c.pod)
		}
	}
	f.awaitCount(t, before, `coredump_nodehandler_captures_total{mode="pipe",result="suppressed"}`, 3)
	for _, c := range cases {
		crashes, err := f.crashes(t.Context(), f.cluster.Admin, c.pod.Namespace, c.pod.Name)
		if err != nil || len(crashes) > 0 != c.captured {
			t.Errorf("namespace %s has %d crashes (%v), want a crash: %t", c.pod.Namespace, len(crashes), err, c.captured)
		}
	}
}

// The test runs alone, because the node has only a second to find the stack of a dropped dump.
func TestAnnotationsLimitNumberAndSizeOfDumps(t *testing.T) {
	f := alone(t)
	ns := f.namespace(t, "annotated")
	user := f.user(t, ns)
	create := func(name, key, value string, command ...string) *corev1.Pod {
		pod := crashing(ns, name, command...)
		pod.Annotations = map[string]string{key: value}
		return f.create(t, pipe, pod)
	}
	before := f.metrics(t)
	// The third crash with the same stack is not yet a repeat.
	limited := create("limited", admission.KeyMaxPerHour, "2", "/crash", "-c", "3", "-p", "300")
	sized := map[*corev1.Pod]int64{
		create("misspelled", admission.KeyMaxSize, "200KB", "/crash", "-m", "8"): 200_000,
		create("unclear", admission.KeyMaxSize, "small", "/crash", "-m", "8"):    32 << 10, // for headers and notes
	}

	f.awaitCount(t, before, `coredump_nodehandler_suppressed_total{namespace="`+ns+`",reason="rate-limit"}`, 1)
	f.awaitDumps(t, user, limited, 2)
	if s := f.awaitCrashes(t, user, limited, v1alpha1.CoreMissing, 1)[0].Status; s.Core.Reason != string(spool.ReasonRateLimit) || s.Summary == nil {
		t.Errorf("the third crash is %+v, want its stack and the reason %s", s, spool.ReasonRateLimit)
	}
	await(t, func(ctx context.Context) error { return f.event(ctx, ns, limited.Name, "CoreDumpSuppressed") })

	for pod, most := range sized {
		if s := f.awaitDump(t, pipe, user, pod).Status; !s.Truncated || s.Size > most {
			t.Errorf("pod %s: %+v, want a truncated core of at most %d bytes", pod.Name, s, most)
		}
		await(t, func(ctx context.Context) error { return f.event(ctx, ns, pod.Name, "CoreDumpInvalidSetting") })
	}
}
