// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// A pod chooses the names of its functions and labels. The history would otherwise never be saved
// again, and the crashes that it does not contain would be lost with their dumps.
func TestLargeGroupsDoNotPreventHistory(t *testing.T) {
	required.NoRaceDetector(t)
	required.NotQuick(t, "is slow")
	h := History{key: Key{Namespace: "shop", NamespaceUID: "uid"}}
	var crashes int64
	for i := range crashgroup.MaxGroups {
		c := newCrash("uid", now.Add(-time.Duration(i)*time.Minute))
		c.Status.Summary = &v1alpha1.CrashSummary{}
		for f := range 10 {
			name := fmt.Sprintf("function_%d_%s", f, strings.Repeat("x", 1000))
			c.Status.Summary.Frames = append(c.Status.Summary.Frames, v1alpha1.CrashFrame{Function: name, File: name, Module: name, Line: 1})
		}
		top := &c.Status.Summary.Frames[0] // only this name differs, because each new one takes time to classify
		top.Function = fmt.Sprint("group", i, top.Function)
		c.Labels = map[string]string{"app": strings.Repeat("y", 10_000)}
		h.groups.Add(fmt.Sprint(i), c)
		crashes++
	}
	if got := len(h.groups.Groups()); got != crashgroup.MaxGroups {
		t.Fatalf("the crashes have %d groups, want %d", got, crashgroup.MaxGroups)
	}
	b := &storagetest.Memory{}
	must(t, h.Save(t.Context(), b, "cluster", Limits{Now: now, MaxAge: 365 * day, Stored: func(string) bool { return true }}))
	for o, err := range b.List(t.Context(), Prefix, "") {
		if err != nil || o.Size > 9<<20 {
			t.Errorf("%s has %d bytes: %v", o.Key, o.Size, err)
		}
	}
	saved, err := Load(t.Context(), b, "shop", "uid")
	must(t, err)
	for _, g := range saved.groups.Groups() {
		crashes -= g.Status.Count
	}
	if crashes != 0 {
		t.Errorf("%d crashes are lost", crashes)
	}
}
