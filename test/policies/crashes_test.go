// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/released"
)

// An upgrade does not change the policies of a store.
func TestPoliciesOfReleasesAllowCrashRecords(t *testing.T) {
	if dir := released.Recording(); dir != "" {
		data, err := os.ReadFile("../../artifacts/s3/bucket-policy.json")
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "bucket-policy.json"), data, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	const prefix = "cluster/east/"
	s := start(t, prefix)
	for _, release := range released.Releases(t) {
		t.Run(release, func(t *testing.T) {
			document := cluster.Policy(string(released.Read(t, release, "bucket-policy.json")), bucket, prefix)
			s.setPolicy(t, document)
			s.crashes(t, strings.Contains(document, "/_gc/*"))
			s.checkStore(t)
		})
	}
}

// crashes creates, reads and removes crash records. If gc cannot add them to the history, they stay
// until their maximum age.
func (s *store) crashes(t *testing.T, history bool) {
	t.Helper()
	ctx := t.Context()
	id := storage.NewID(time.Now(), t.Name())
	identified := storage.CrashKey{Namespace: "shop", Owner: "1", ID: id, PodHash: storage.HashPod("web-0")}
	unidentified := storage.CrashKey{Namespace: storage.UnknownNamespace, Owner: "node-1", ID: id}
	index := journal.Records{Index: journal.NewIndex(s.as(t, apiserver).Bucket(), time.Hour, nil), Crashes: true}
	watched(t, index)
	node := journal.NewWriter(s.as(t, nodehandler).Bucket())
	crashes := storage.NewCrashes(node)
	for _, k := range []storage.CrashKey{identified, unidentified} {
		for range 2 { // the second one has no effect
			err := crashes.Put(ctx, k, &v1alpha1.PodCrash{
				Spec:   v1alpha1.CoreDumpSpec{PodName: "web-0", ContainerName: "app", NamespaceUID: k.Owner},
				Status: v1alpha1.PodCrashStatus{Core: v1alpha1.CoreStatus{State: v1alpha1.CorePending}},
			})
			if err != nil {
				t.Fatalf("nodehandler: %v", err)
			}
		}
	}
	if got := watched(t, index); !slices.Equal(got, []string{identified.Record()}) {
		t.Errorf("apiserver finds %q in the journal of the node, want the identified crash", got)
	}
	if err := journal.Clear(ctx, s.as(t, gc).Bucket()); err != nil {
		t.Errorf("gc must be able to remove the journals: %v", err)
	}
	b := s.as(t, apiserver).Bucket()
	for obj, err := range b.List(ctx, journal.Prefix, "") {
		t.Errorf("gc has left a journal: %+v, %v", obj, err)
	}
	r, err := b.Open(ctx, identified.Record(), "", 0, -1)
	if err != nil {
		t.Fatalf("apiserver: %v", err)
	}
	r.Close()
	if _, err := b.Open(ctx, unidentified.Record(), "", 0, -1); !errors.Is(err, storage.ErrDenied) {
		t.Errorf("apiserver reads the record of an unidentified crash: %v", err)
	}
	if err := s.addToHistory(t); history != (err == nil) || err != nil && !errors.Is(err, storage.ErrDenied) {
		t.Fatalf("gc: %v", err)
	}
	if history {
		s.readHistory(t)
	}
	s.collect(t, retention.Policy{MaxCrashAge: time.Hour}, 2)
	s.exitLog(t)
	s.collect(t, retention.Policy{GoneNamespaceGrace: time.Hour}, 0)
	if inv, err := retention.Scan(ctx, s.as(t, gc).Bucket()); err != nil || len(inv.Crashes) != 0 {
		t.Errorf("gc left %+v, %v", inv, err)
	}
}

// exitLog writes, reads and removes the log of an exit.
func (s *store) exitLog(t *testing.T) {
	t.Helper()
	k, c := storagetest.Exit("shop", "1", "web-0", time.Now())
	for range 2 { // a node repeats an interrupted upload
		storagetest.PutExit(t, s.as(t, nodehandler).Bucket(), k, c, "fatal")
	}
	if log, err := s.as(t, apiserver).Crashes().Log(t.Context(), c); err != nil || log.Text != "fatal" {
		t.Errorf("apiserver reads the log %+v, %v; want the text fatal", log, err)
	}
	s.collect(t, retention.Policy{MaxCrashAge: time.Hour}, 1)
	if _, err := s.as(t, apiserver).Crashes().Log(t.Context(), c); !errors.Is(err, storage.ErrNotFound) {
		t.Errorf("apiserver reads the log after gc: %v, want ErrNotFound", err)
	}
}

// watched returns the keys of the crash records that watches see.
func watched(t *testing.T, index journal.Records) (keys []string) {
	t.Helper()
	view, _, err := index.View(t.Context(), "", journal.Checked)
	if err != nil {
		t.Fatalf("apiserver: %v", err)
	}
	for obj := range view.List(t.Context(), storage.CrashesPrefix, "") {
		keys = append(keys, obj.Key)
	}
	return keys
}

// addToHistory lets gc add the crash to the history.
func (s *store) addToHistory(t *testing.T) error {
	t.Helper()
	b := s.as(t, gc).Bucket()
	inv, err := retention.Scan(t.Context(), b)
	if err != nil {
		t.Fatalf("gc: %v", err)
	}
	sweep := retention.Sweep{Bucket: b, Limits: history.Limits{Now: time.Now().Add(100 * time.Hour)},
		Cluster: &retention.Cluster{UID: "here", Namespaces: map[string]retention.Namespace{"shop": {UID: "1"}}}}
	sweep.Begin(t.Context(), inv, &retention.Plan{})
	if _, _, err := sweep.Run(t.Context()); err != nil || sweep.Failed > 0 {
		t.Errorf("gc could not add the crash to the history: %v", err)
	}
	return sweep.Denied
}

// readHistory checks that the API server can read the history, and that nodes cannot change it.
func (s *store) readHistory(t *testing.T) {
	t.Helper()
	key := history.Key{Namespace: "shop", NamespaceUID: "1", Number: 1}.String()
	if _, err := s.as(t, apiserver).Bucket().Stat(t.Context(), key); err != nil {
		t.Errorf("apiserver: %v", err)
	}
	groups, err := history.NewReader(s.as(t, apiserver)).Groups(t.Context(), "shop", "1")
	if err != nil || len(groups) != 1 || groups[0].Status.Count != 1 {
		t.Errorf("apiserver: %+v, %v", groups, err)
	}
	_, err = s.as(t, nodehandler).Bucket().Put(t.Context(), key, strings.NewReader("{}"), storage.PutOptions{})
	if !errors.Is(err, storage.ErrDenied) {
		t.Errorf("nodehandler replaces the history: %v", err)
	}
}

// collect runs gc with a policy when all namespaces have been deleted for a long time, and checks
// the number of removed crash records.
func (s *store) collect(t *testing.T, p retention.Policy, removed int) {
	t.Helper()
	b := s.as(t, gc).Bucket()
	inv, err := retention.Scan(t.Context(), b)
	if err != nil {
		t.Fatalf("gc: %v", err)
	}
	cluster := &retention.Cluster{UID: "here"}
	if err := cluster.ReadOrigins(t.Context(), b, inv); err != nil {
		t.Fatalf("gc: %v", err)
	}
	cluster.UpdateMissing(retention.Policy{GoneNamespaceGrace: time.Hour}, inv, nil, time.Now())
	sweep := retention.Sweep{Bucket: b, Cluster: cluster, Policy: p}
	sweep.Begin(t.Context(), inv, p.Plan(inv, cluster, time.Now().Add(100*time.Hour)))
	_, plan, err := sweep.Run(t.Context())
	if err != nil {
		t.Fatalf("gc: %v", err)
	}
	result, err := plan.Execute(t.Context(), b)
	if err != nil || result.RemovedCrashes.N != removed || result.FailedCrashes.N != 0 {
		t.Errorf("gc: %+v, %v", result, err)
	}
}
