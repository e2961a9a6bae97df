// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/crash/optout"
	"example.io/coredump/pkg/node/pod/admission"
)

func TestUnseenPodNeedsAnExcludedNamespaceAndNoTraceOfThePod(t *testing.T) {
	const logDir = "team_web-0_pod-1"
	optedOut := ns("ns-1", at(0))
	optedOut.Labels = map[string]string{optout.Key: optout.Disabled}
	mirror := newPod("mirror", at(5))
	mirror.Annotations = map[string]string{annotationMirror: "pod-1"}
	for name, c := range map[string]struct {
		logDir     string
		objects    []runtime.Object
		remembered *corev1.Pod
		failing    string // a resource
		want       bool
	}{
		"opted out":                 {logDir: logDir, objects: []runtime.Object{optedOut}, want: true},
		"a later pod has the name":  {logDir: logDir, objects: []runtime.Object{optedOut, newPod("pod-2", at(9))}, want: true},
		"not opted out":             {logDir: logDir, objects: []runtime.Object{ns("ns-1", at(0))}},
		"the namespace is gone":     {logDir: logDir},
		"no answer":                 {logDir: logDir, objects: []runtime.Object{optedOut}, failing: "namespaces"},
		"no answer about the pod":   {logDir: logDir, objects: []runtime.Object{optedOut}, failing: "pods"},
		"the watch is behind":       {logDir: logDir, objects: []runtime.Object{optedOut, newPod("pod-1", at(5))}},
		"the node remembers it":     {logDir: logDir, objects: []runtime.Object{optedOut}, remembered: newPod("pod-1", at(5))},
		"its mirror pod exists":     {logDir: logDir, objects: []runtime.Object{optedOut, mirror}},
		"no directory":              {objects: []runtime.Object{optedOut}},
		"not the name of a pod":     {logDir: "team_../x_pod-1", objects: []runtime.Object{optedOut}},
		"a name with a fourth part": {logDir: logDir + "_x", objects: []runtime.Object{optedOut}},
	} {
		api := fake.NewSimpleClientset(c.objects...)
		api.PrependReactor("get", c.failing, func(clienttesting.Action) (bool, runtime.Object, error) {
			return true, nil, errors.New("connection refused")
		})
		k := NewKubernetes(api.CoreV1(), "n1", KubernetesOptions{})
		if c.remembered != nil {
			must(t, k.cache.Delete(c.remembered))
		}
		// Like --capture-default=disabled, which also excludes a namespace without settings.
		excluded := func(c Container) bool {
			return !admission.New(admission.Config{Capture: true}).CaptureEnabled(c.ClaimedPod()) ||
				name == "the namespace is gone"
		}
		got, ok := k.UnseenPod(t.Context(), c.logDir, at(50).Time, excluded)
		if ok != c.want || got.Verified || got.NamespaceUID != "" || ok && (got.Namespace != "team" || got.Pod != "web-0") {
			t.Errorf("%s: UnseenPod = %+v, %t; want team/web-0, unverified and without a namespace UID: %t",
				name, got, ok, c.want)
		}
	}
}
