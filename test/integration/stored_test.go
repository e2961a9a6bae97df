// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bytes"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
)

// newCrash returns a crash of the pod web-0 whose core is pending. It is not stored.
func (f *fixture) newCrash(t *testing.T, namespace string, at time.Time) *v1alpha1.PodCrash {
	t.Helper()
	k := storage.Key{Namespace: namespace, Pod: "web-0", Container: "app", ID: storage.NewID(at, at.String())}
	return &v1alpha1.PodCrash{
		Namespace: namespace, Name: k.Name(),
		Spec: v1alpha1.CoreDumpSpec{
			PodName: k.Pod, ContainerName: k.Container, NamespaceUID: f.uid(t, namespace),
			Process: v1alpha1.Process{Executable: "/app/server", SignalName: "SIGSEGV", Time: metav1.NewTime(at)},
		},
		Status: v1alpha1.PodCrashStatus{
			Core: v1alpha1.CoreStatus{State: v1alpha1.CorePending},
			Summary: &v1alpha1.CrashSummary{Frames: []v1alpha1.CrashFrame{
				{Function: "parse_header", File: "/src/http.c", Line: 212}, {Function: "main", File: "/src/main.c", Line: 7},
			}},
		},
	}
}

// storeCrash stores the record of a crash like a node.
func (f *fixture) storeCrash(t *testing.T, c *v1alpha1.PodCrash) {
	t.Helper()
	if err := storage.NewCrashes(f.bucket(t)).Put(t.Context(), crashKey(t, c), c); err != nil {
		t.Fatal(err)
	}
}

func crashKey(t *testing.T, c *v1alpha1.PodCrash) storage.CrashKey {
	t.Helper()
	k, err := storage.ParseName(c.Namespace, c.Name)
	if err != nil {
		t.Fatal(err)
	}
	return storage.CrashKey{Namespace: k.Namespace, Owner: c.Spec.NamespaceUID, ID: k.ID, PodHash: storage.HashPod(k.Pod)}
}

// storeDump stores the dump of a crash like a node, with a log.
func (f *fixture) storeDump(t *testing.T, c *v1alpha1.PodCrash, log string) {
	t.Helper()
	k, err := storage.ParseName(c.Namespace, c.Name)
	if err != nil {
		t.Fatal(err)
	}
	archive, err := contextarchive.Encode([]contextarchive.File{{Name: "log.txt", Data: []byte(log)}})
	if err != nil {
		t.Fatal(err)
	}
	content := core{namespace: k.Namespace, pod: k.Pod, container: k.Container}
	body := storage.Body{Reader: bytes.NewReader(content.bytes()), Context: archive}
	err = storage.NewDumps(f.bucket(t)).Commit(t.Context(), k, body, func(stored storage.Object) (*v1alpha1.CoreDump, error) {
		return &v1alpha1.CoreDump{
			Labels: c.Labels,
			Spec:   c.Spec,
			Status: v1alpha1.CoreDumpStatus{Size: stored.Size, SHA256: content.sum(), Summary: c.Status.Summary},
		}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
