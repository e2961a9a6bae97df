// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/test/required"
)

// jobCrash returns a crash of a Job. The first rule finds the signature "old" for it.
func jobCrash(job, workloadName, signature string) *v1alpha1.PodCrash {
	key := &v1alpha1.CrashGroupKey{Rule: 2, Signature: signature, EarlierSignatures: []string{"old"}}
	return &v1alpha1.PodCrash{
		Spec: v1alpha1.CoreDumpSpec{
			PodName: "run", ContainerName: "app", NamespaceUID: "shop-1",
			Owner: &v1alpha1.OwnerReference{Kind: "Job", Name: job}, WorkloadName: workloadName,
		},
		Status: v1alpha1.PodCrashStatus{Core: pending, Summary: &v1alpha1.CrashSummary{Group: key}},
	}
}

// storeCrash stores a crash in the namespace shop, and returns its record.
func (f *fixture) storeCrash(c *v1alpha1.PodCrash, age time.Duration) storage.Object {
	f.t.Helper()
	at := now.Add(-age)
	c.Spec.Process.Time = metav1.NewTime(at)
	k := storage.CrashKey{Namespace: "shop", Owner: c.Spec.NamespaceUID, ID: storage.NewID(at), PodHash: storage.HashPod("run")}
	required.NoError(f.t, storage.NewCrashes(f.store).Put(f.t.Context(), k, c))
	obj, err := f.store.Stat(f.t.Context(), k.Record())
	required.NoError(f.t, err)
	return obj
}

// expectGroup checks that the server answers for the group of one crash with that of another.
func (f *fixture) expectGroup(when string, requested, want *v1alpha1.PodCrash) {
	f.t.Helper()
	var g v1alpha1.CrashGroup
	if f.get("admin", shopGroups+"/"+crashgroup.Name(requested), &g); g.Name != crashgroup.Name(want) {
		f.t.Errorf("%s: get %s returns the group %s, want %s", when, crashgroup.Name(requested), g.Name, crashgroup.Name(want))
	}
}

func TestEarlierNameReturnsGroupOfNewestCrash(t *testing.T) {
	t.Parallel()
	f := start(t)
	old := jobCrash("import", "", "old")
	var newest *v1alpha1.PodCrash
	var records []storage.Object
	for i, signature := range []string{"first", "second", "third", "second"} {
		newest = jobCrash("import", "", signature)
		records = append(records, f.storeCrash(newest, time.Duration(10-i)*time.Hour))
		f.expectGroup("after the "+signature+" bug", old, newest)
	}
	if got := f.groups("admin", shopGroups); len(got) != 3 {
		t.Errorf("the list has the groups %q, want three without the earlier name", got)
	}

	h, err := history.Load(t.Context(), f.store, "shop", "shop-1")
	required.NoError(t, err)
	_, err = h.Add(t.Context(), storage.NewCrashes(f.store), slices.Values(records), func(storage.ListedCrash) bool { return true })
	required.NoError(t, err)
	required.NoError(t, h.Save(t.Context(), f.store, "cluster", history.Limits{}))
	for _, obj := range records {
		_, err := f.store.Delete(t.Context(), obj.Key)
		required.NoError(t, err)
	}
	f.expectGroup("after the removal of the records", old, newest)

	f.storeCrash(old, 20*time.Hour)
	f.expectGroup("if a group has the name", old, old)
}

func TestNameOfSingleRunReturnsGroupOfAllRuns(t *testing.T) {
	t.Parallel()
	f := start(t)
	c := jobCrash("nightly-x7k2p", "nightly", "new")
	f.storeCrash(c, time.Hour)
	f.expectGroup("with the same rule", jobCrash("nightly-x7k2p", "", "new"), c)
	f.expectGroup("with the first rule", jobCrash("nightly-x7k2p", "", "old"), c)

	ofEarlierNamespace := jobCrash("nightly-b4c5d", "nightly", "new")
	ofEarlierNamespace.Spec.NamespaceUID = "shop-0"
	f.storeCrash(ofEarlierNamespace, 2*time.Hour)
	f.fails("admin", shopGroups+"/"+crashgroup.Name(jobCrash("nightly-b4c5d", "", "old")), 404)
	f.fails("admin", api+"/namespaces/bank/crashgroups/"+crashgroup.Name(jobCrash("nightly-x7k2p", "", "old")), 404)
}
