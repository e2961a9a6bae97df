// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"
)

func TestMissingNamespaceIsUnavailable(t *testing.T) {
	f := newRuntime(t)
	f.add(ctr1, "team", "web-0", uid1, "app")
	c := newCluster(t, teamNamespace())
	c.PrependReactor("get", "namespaces", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, errors.New("refused")
	})
	w, err := lookup(t, c.sources(f.client(t)), uid1, ctr1)
	if !errors.Is(err, ErrUnavailable) || !w.Verified || w.Container != "app" || w.NamespaceUID != "" {
		t.Errorf("Lookup = %+v, %v; want the verified container app without namespace UID, and ErrUnavailable", w, err)
	}
}

// The namespace of a known pod is available while kube-apiserver is not.
func TestNamespaceOfKnownPodIsCached(t *testing.T) {
	c := newCluster(t, teamNamespace(), livePod(uid1, ctr1))
	eventually(t, "the namespace is known", func() bool { p := c.cache.byUID(uid1); return p != nil && p.NS != nil })
	c.namespaces.Clear()
	c.PrependReactor("get", "namespaces", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, errors.New("refused")
	})
	if w, err := lookup(t, c.sources(nil), uid1, ctr1); err != nil || w.NamespaceUID != "ns-1" {
		t.Errorf("Lookup = %+v, %v; want the cached namespace UID ns-1", w, err)
	}
}

func TestNamespaceThatIsNewerThanThePodIsIgnored(t *testing.T) {
	c := newCluster(t, ns("ns-2", at(60)), livePod(uid1, ctr1))
	if w, err := lookup(t, c.sources(nil), uid1, ctr1); err != nil || w.NamespaceUID != "" {
		t.Errorf("Lookup = %+v, %v; want no namespace UID", w, err)
	}
	// Without the pod, the namespace must be older than the crash.
	f := newRuntime(t)
	f.add(ctr1, "team", "web-0", uid1, "app")
	newer := newCluster(t, ns("ns-3", at(160)))
	if w, err := lookup(t, newer.sources(f.client(t)), uid1, ctr1); err != nil || w.NamespaceUID != "" {
		t.Errorf("Lookup with the runtime = %+v, %v; want no namespace UID", w, err)
	}
}

// A namespace can be deleted by force and created again by another tenant while its pods are
// running.
func TestNamespaceThatIsNewerThanTheContainerIsIgnored(t *testing.T) {
	f := newRuntime(t)
	f.add(ctr1, "team", "web-0", uid1, "app") // at 20
	c := newCluster(t, ns("ns-2", at(60)))    // it crashed at 150
	if w, err := lookup(t, c.sources(f.client(t)), uid1, ctr1); err != nil || !w.Verified || w.NamespaceUID != "" {
		t.Errorf("Lookup = %+v, %v; want a verified container without namespace UID", w, err)
	}
}
