// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storagetest

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// Exit returns the record of a container that has ended with exit code 1.
func Exit(namespace, uid, pod string, at time.Time) (storage.CrashKey, *v1alpha1.PodCrash) {
	k := storage.CrashKey{Namespace: namespace, Owner: uid, ID: storage.NewID(at, pod), PodHash: storage.HashPod(pod)}
	return k, &v1alpha1.PodCrash{
		Namespace: namespace, Name: pod + ".app." + k.ID,
		Spec: v1alpha1.CoreDumpSpec{
			PodName: pod, ContainerName: "app", NamespaceUID: uid,
			Process: v1alpha1.Process{Executable: "app", Time: metav1.NewTime(at), Exit: &v1alpha1.ContainerExit{Code: 1}},
		},
		Status: v1alpha1.PodCrashStatus{Core: v1alpha1.CoreStatus{State: v1alpha1.CoreMissing}},
	}
}

// PutExit stores a record with a log. line is its text, and its only chosen line.
func PutExit(t testing.TB, b storage.Bucket, k storage.CrashKey, c *v1alpha1.PodCrash, line string) {
	t.Helper()
	log, err := storage.EncodeLog(&v1alpha1.PodCrashLog{Text: line, Lines: []string{line}})
	if err == nil {
		err = storage.NewCrashes(b).PutWithLog(t.Context(), k, c, log)
	}
	if err != nil || c.Status.Log != v1alpha1.LogStored {
		t.Fatalf("PutWithLog(%s) = %v with the state %q, want a stored log", k.Log(), err, c.Status.Log)
	}
}
