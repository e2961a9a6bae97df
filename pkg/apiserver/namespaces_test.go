// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/kubernetes/typed/core/v1/fake"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/test/required"
)

// namespaces is a fake client for namespaces. The fake client for all API groups would take seconds
// to link.
type namespaces struct {
	fake.FakeCoreV1
	tracker clienttesting.ObjectTracker
}

func newNamespaces(t testing.TB, all ...*corev1.Namespace) *namespaces {
	t.Helper()
	n := &namespaces{tracker: clienttesting.NewObjectTracker(scheme.Scheme, scheme.Codecs.UniversalDecoder())}
	n.Fake = &clienttesting.Fake{}
	n.AddReactor("*", "*", clienttesting.ObjectReaction(n.tracker))
	for _, ns := range all {
		required.NoError(t, n.tracker.Add(ns))
	}
	return n
}

// recreate replaces a namespace by one with another UID.
func (n *namespaces) recreate(t testing.TB, name, uid string) {
	t.Helper()
	_, err := n.Namespaces().Update(t.Context(), namespace(name, uid), metav1.UpdateOptions{})
	required.NoError(t, err)
}

func namespace(name, uid string) *corev1.Namespace {
	return &corev1.Namespace{Name: name, UID: types.UID(uid)}
}
