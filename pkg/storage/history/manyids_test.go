// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"runtime"
	"testing"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage/storagetest"
)

func numberedID(i int) string { return fmt.Sprintf("20261201t000000z-%010x", i) }

func objectWithIDs(groups, each int) *object {
	o := &object{Version: formatVersion}
	for i := range groups {
		g := &crashgroup.Group{}
		g.Name = fmt.Sprint("web-", i)
		g.Spec.Workload = g.Name
		for j := range each {
			g.Crashes = append(g.Crashes, numberedID(i*each+j))
		}
		o.Groups = append(o.Groups, g)
	}
	return o
}

// The API server reserves this memory.
func TestManyIDsNeedAtMostFourTimesTheirSize(t *testing.T) {
	const groups, each = 20, 5000
	data, err := objectWithIDs(groups, each).encode()
	must(t, err)
	b := &storagetest.Memory{}
	storagetest.Put(t, b, Key{"shop", "uid", 1}.String(), data)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	h, err := Load(t.Context(), b, "shop", "uid")
	must(t, err)
	h.groups.Groups()
	runtime.ReadMemStats(&after)
	factor := float64(after.TotalAlloc-before.TotalAlloc) / float64(len(data))
	if t.Logf("factor %.1f", factor); factor > 4 {
		t.Errorf("reading the groups allocates %.1f times the size of the history, want at most 4", factor)
	}
	for i := range groups * each {
		if got, want := h.groups.WorkloadOf(numberedID(i)), fmt.Sprint("web-", i/each); got != want {
			t.Fatalf("crash %d belongs to %q, want %q", i, got, want)
		}
	}
}

func TestManyRecordsWithoutGroupDoNotMergeGroups(t *testing.T) {
	o := objectWithIDs(2, 1)
	for i := range int(maxGroupsSize/idSize) + 1 {
		o.Others = append(o.Others, numberedID(i))
	}
	if _, err := o.encode(); err != nil || len(o.Groups) != 2 {
		t.Errorf("encode leaves %d groups (%v), want both", len(o.Groups), err)
	}
}
