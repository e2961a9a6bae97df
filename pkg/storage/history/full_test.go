// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// savedGroups saves a history with a crash on each of n days, checks that it is read unchanged, and
// returns its groups.
func savedGroups(t *testing.T, n int, change func(i int, c *v1alpha1.PodCrash)) []*crashgroup.Group {
	t.Helper()
	h := History{key: Key{Namespace: "shop", NamespaceUID: "uid"}}
	for i := range n {
		at := now.Add(-time.Duration(i) * day)
		c := newCrash("uid", at)
		change(i, c)
		h.groups.Add(storage.NewID(at), c)
	}
	want, err := json.Marshal(h.groups.Groups())
	must(t, err)
	b := &storagetest.Memory{}
	must(t, h.Save(t.Context(), b, "cluster", Limits{}))
	saved, err := Load(t.Context(), b, "shop", "uid")
	must(t, err)
	groups := saved.groups.Groups()
	if got, err := json.Marshal(groups); err != nil || string(got) != string(want) {
		t.Errorf("Load returns %d groups with %d bytes, want the %d bytes that were saved; %v", len(groups), len(got), len(want), err)
	}
	return groups
}

func TestHistoryHoldsExactly1000Groups(t *testing.T) {
	groups := savedGroups(t, 1000, func(i int, c *v1alpha1.PodCrash) {
		c.Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: fmt.Sprint("web-", i)}
	})
	if len(groups) != 1000 {
		t.Fatalf("the history has %d groups, want 1000", len(groups))
	}
	data, err := json.Marshal(object{Version: formatVersion, Groups: append(groups, groups[0])})
	must(t, err)
	if _, err := decode(data); !errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("decode of 1001 groups returns %v, want %v", err, storage.ErrCorrupt)
	}
}

func TestHistoryHoldsGroupWithFullLists(t *testing.T) {
	labels := map[string]string{}
	for i := range 1000 {
		labels[fmt.Sprint("label-", i)] = ""
	}
	g := savedGroups(t, 400, func(i int, c *v1alpha1.PodCrash) {
		c.Labels = labels
		c.Spec.NodeName = fmt.Sprint("node-", i)
		c.Spec.Image = fmt.Sprint("web:", i)
		key := &v1alpha1.CrashGroupKey{Rule: 2, Signature: "new", EarlierSignatures: []string{fmt.Sprint(i)}}
		c.Status.Summary = &v1alpha1.CrashSummary{Group: key}
	})[0]
	got := fmt.Sprint(len(g.Status.Days), len(g.Hours), len(g.Status.Versions), len(g.Status.Nodes), len(g.Earlier), len(g.Labels))
	if want := "366 366 50 50 32 1000"; got != want {
		t.Errorf("the numbers of days, hours, versions, nodes, earlier names and labels are %s, want %s", got, want)
	}
}
