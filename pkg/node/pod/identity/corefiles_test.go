// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"errors"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/crash/optout"
)

func TestCoreFileGetsSettingsFromAfterItsCrash(t *testing.T) {
	c := newCluster(t, ns("ns-1", at(0)), newPod("pod-1", at(5)))
	for _, want := range []string{optout.Disabled, "", optout.Disabled} {
		namespace := ns("ns-1", at(0))
		pod := newPod("pod-1", at(5))
		if want != "" {
			namespace.Labels = map[string]string{optout.Key: want}
			pod.Annotations = namespace.Labels
		}
		_, err1 := c.CoreV1().Namespaces().Update(t.Context(), namespace, metav1.UpdateOptions{})
		_, err2 := c.CoreV1().Pods("team").Update(t.Context(), pod, metav1.UpdateOptions{})
		got, err := c.sources(nil).Identify(t.Context(), crash(metav1.Now()))
		must(t, errors.Join(err1, err2, err))
		if got.NamespaceLabels[optout.Key] != want {
			t.Errorf("the namespace has the labels %v, want the value %q", got.NamespaceLabels, want)
		}
		eventually(t, "the pod has the value "+want, func() bool { return c.cache.byUID("pod-1").Annotations[optout.Key] == want })
	}
}

func TestCoreFileGetsTheRememberedSettingsOfItsPod(t *testing.T) {
	disabled := map[string]string{optout.Key: optout.Disabled}
	for name, c := range map[string]struct {
		present []runtime.Object
		down    bool
		crash   int
		// remembered is true if the settings of the earlier pod and namespace apply.
		remembered   bool
		namespaceUID string
	}{
		"outage":             {down: true, crash: 50, remembered: true, namespaceUID: "ns-1"},
		"namespace is gone":  {crash: 50, remembered: true},
		"created again":      {present: []runtime.Object{ns("ns-2", at(100))}, crash: 50, remembered: true},
		"crash of its owner": {present: []runtime.Object{ns("ns-2", at(100))}, crash: 150, namespaceUID: "ns-2"},
	} {
		api := fake.NewSimpleClientset(c.present...)
		api.PrependReactor("get", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
			return c.down, nil, errors.New("connection refused")
		})
		s := Sources{Kubernetes: NewKubernetes(api.CoreV1(), "n1", KubernetesOptions{})}
		earlier := convertPod(newPod("pod-1", at(5)))
		earlier.Annotations = disabled
		earlier.NS = &namespace{UID: "ns-1", Labels: disabled}
		earlier.Deleted = epoch.Add(time.Minute)
		s.Kubernetes.cache.put(earlier)
		got, err := s.Identify(t.Context(), crash(at(c.crash)))
		if err != nil || (got.NamespaceLabels[optout.Key] != "") != c.remembered || (got.Annotations != nil) != c.remembered ||
			got.NamespaceUID != c.namespaceUID {
			t.Errorf("%s: Identify = %+v, %v; want the namespace UID %q, and the earlier settings: %t", name, got, err, c.namespaceUID, c.remembered)
		}
	}
}
