// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/generated/clientset/versioned"
)

func TestClientsThatPreferProtobufGetJSON(t *testing.T) {
	t.Parallel()
	f := start(t)
	k := f.put("shop", "web-0", "app", 1, []byte("core"))
	config := f.clientConfig()
	client, err := versioned.NewForConfig(config)
	if err != nil {
		t.Fatal(err)
	}
	dumps := client.CoredumpV1alpha1().CoreDumps("shop")
	pods := client.CoredumpV1alpha1().CoreDumpEndpoints("shop")
	if d, err := dumps.Get(t.Context(), k.Name(), metav1.GetOptions{}); err != nil || d.Name != k.Name() {
		t.Errorf("get: %v, %v", d, err)
	}
	if l, err := dumps.List(t.Context(), metav1.ListOptions{}); err != nil || len(l.Items) != 1 {
		t.Errorf("list: %v, %v", l, err)
	}
	if p, err := pods.Get(t.Context(), "web-0", metav1.GetOptions{}); err != nil || p.Status.Count != 1 {
		t.Errorf("get endpoint: %v, %v", p, err)
	}
	w, err := dumps.Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Stop()
	if e := <-w.ResultChan(); e.Type != watch.Added || e.Object.(*v1alpha1.CoreDump).Name != k.Name() {
		t.Errorf("watch: %+v", e)
	}
	// The garbage collector and other generic controllers read metadata only.
	objects, err := metadata.NewForConfig(config)
	if err != nil {
		t.Fatal(err)
	}
	list, err := objects.Resource(v1alpha1.SchemeGroupVersion.WithResource("coredumps")).List(t.Context(),
		metav1.ListOptions{})
	if err != nil || len(list.Items) != 1 || list.Items[0].Name != k.Name() {
		t.Errorf("list metadata: %v, %v", list, err)
	}
}
