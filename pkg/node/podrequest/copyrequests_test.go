// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"maps"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

var must = required.NoError

func newSpool(t *testing.T) *spool.Spool {
	t.Helper()
	s, err := spool.Open(filepath.Join(required.MemoryDir(t), "spool"))
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

// noWatchList makes informers use lists, because a fake clientset does not support WatchList.
type noWatchList struct{ corev1client.CoreV1Interface }

func (noWatchList) IsWatchListSemanticsUnSupported() bool { return true }

// watchPods returns the pods of the node n1, when they are known.
func watchPods(t *testing.T, client *fake.Clientset) *identity.Kubernetes {
	return runPods(t, identity.NewKubernetes(noWatchList{client.CoreV1()}, "n1", identity.KubernetesOptions{}))
}

// runPods runs k8s until the test ends, and waits for the list of the pods.
func runPods(t *testing.T, k8s *identity.Kubernetes) *identity.Kubernetes {
	done := make(chan struct{})
	go func() { defer close(done); k8s.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	for !k8s.HasSynced() {
		time.Sleep(time.Millisecond)
	}
	return k8s
}

func TestCopyRequestsAreSavedInSpool(t *testing.T) {
	pod := func(name string, annotations map[string]string) *corev1.Pod {
		return &corev1.Pod{
			Namespace: "shop", Name: name, UID: types.UID("uid-" + name), Annotations: annotations,
			Spec: corev1.PodSpec{NodeName: "n1"},
		}
	}
	const capture = "coredump.example.io/capture"
	client := fake.NewClientset(
		pod("requests", map[string]string{podcopy.Annotation: "/data/core"}),
		pod("plain", nil),
		pod("opted-out", map[string]string{podcopy.Annotation: "/data/core", capture: "disabled"}),
		pod("mirror", map[string]string{podcopy.Annotation: "/data/core", corev1.MirrorPodAnnotationKey: "uid-plain"}),
	)
	synctest.Test(t, func(t *testing.T) {
		s := newSpool(t)
		limits := podcopy.Limits{MaxSize: 1 << 30, FreePercent: 16}
		ctx, cancel := context.WithTimeout(t.Context(), 2*copyRequestsInterval)
		defer cancel()
		CopyRequests{limits, watchPods(t, client), admission.New(admission.Config{Capture: true}), s}.Run(ctx)
		got, err := podcopy.LoadRequests(s)
		must(t, err)
		want := map[string]podcopy.Request{"uid-requests": {Pod: "requests", Pattern: "/data/core"}}
		if !maps.Equal(got.Pods, want) || got.FreePercent != limits.FreePercent || got.MaxSize != limits.MaxSize {
			t.Errorf("saved %+v, want the pods %+v and the limits %+v", got, want, limits)
		}
	})
}
