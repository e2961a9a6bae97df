// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package inquiry

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/fake"

	"example.io/coredump/pkg/crash/optout"
	"example.io/coredump/pkg/plugin/cluster"
)

func TestOptOutIsThatOfTheNodes(t *testing.T) {
	const unreadable = ""
	for _, c := range []struct {
		label, annotation string
		optedOut, known   bool
	}{
		{optout.Disabled, optout.Enabled, true, true},
		{optout.Enabled, optout.Disabled, true, true},
		{optout.AnnotatedPods, "", true, true},
		{optout.AnnotatedPods, optout.Enabled, false, true},
		{unreadable, optout.Enabled, false, false},
		{unreadable, optout.Disabled, true, true},
	} {
		client := fake.NewSimpleClientset()
		if c.label != unreadable {
			client = fake.NewSimpleClientset(&corev1.Namespace{Name: "shop", Labels: map[string]string{optout.Key: c.label}})
		}
		pod := &corev1.Pod{Namespace: "shop"}
		if c.annotation != "" {
			pod.Annotations = map[string]string{optout.Key: c.annotation}
		}
		optedOut, known := Reader{Session: &cluster.Session{Core: client}}.optsOut(t.Context(), pod)
		if optedOut != c.optedOut || known != c.known {
			t.Errorf("%+v: optsOut = %t, %t", c, optedOut, known)
		}
	}
}
