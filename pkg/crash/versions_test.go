// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/released"
)

func distinct(all []string) []string { return slices.Compact(slices.Sorted(slices.Values(all))) }

// compare returns the bugs with several signatures, and the pairs of different bugs that share one.
func compare(recordings []recording, names string, signature func(*v1alpha1.PodCrash) string) (split, merged []string) {
	signatures := map[string][]string{}
	bugs := map[string][]string{}
	for _, r := range recordings {
		if id := signature(r.Crash); r.Names == names {
			signatures[r.Bug] = append(signatures[r.Bug], id)
			bugs[id] = append(bugs[id], r.Bug)
		}
	}
	for _, bug := range slices.Sorted(maps.Keys(signatures)) {
		if len(distinct(signatures[bug])) > 1 {
			split = append(split, bug)
		}
	}
	for _, same := range bugs {
		for i, bug := range distinct(same) {
			for _, other := range distinct(same)[:i] {
				merged = append(merged, other+" and "+bug)
			}
		}
	}
	return split, distinct(merged)
}

// The limits are the measured results.
func TestGroupsSurviveNewVersionsOfPrograms(t *testing.T) {
	recordings := *stacktest.Recordings[[]recording](t)[recordingFile]
	for names, limit := range map[string]struct{ split, merged int }{
		"lines":   {2, 1},  // of 24 bugs
		"symbols": {12, 1}, // of 16 bugs, because inlined functions have no names
		"none":    {16, 0}, // of 16 bugs
	} {
		exact := func(c *v1alpha1.PodCrash) string { return c.Status.Summary.Signature }
		split, merged := compare(recordings, names, exact)
		t.Logf("%s: the signature of the summary splits %d and merges %s", names, len(split), merged)
		split, merged = compare(recordings, names, func(c *v1alpha1.PodCrash) string {
			c = c.DeepCopy()
			crash.SetGroup(c)
			return crash.GroupSignature(c)
		})
		result := fmt.Sprintf("%s: %d split: %s; %d merged: %s", names, len(split), strings.Join(split, ", "), len(merged), strings.Join(merged, ", "))
		t.Log(result)
		if len(split) > limit.split || len(merged) > limit.merged {
			t.Errorf("more than %+v: %s", limit, result)
		}
	}
}

// Stored groups contain these signatures. Do not change them.
func TestGroupSignatureNeverChanges(t *testing.T) {
	want := map[string]string{
		"shop.c items":    "4936f528ebde057e",
		"shop.c coupon":   "4936f528ebde057e",
		"shop.c price":    "662611451b8fccf5",
		"shop.c owner":    "3fdf5e4a7e3a7d53",
		"shop.c free":     "c856bd5d0d739607",
		"shop.c ratings":  "bbdbf7eb8acab082",
		"shop.c list":     "368540c96eef89b2",
		"shop.c timeout":  "2354bdd0b13bf88a",
		"shop.c sender":   "3552bcc09bcc10f5",
		"shop.cc stock":   "76594a898bf505e2",
		"shop.cc unknown": "c91ab2a4adef10dd",
		"shop.cc offers":  "e5caa3a883dfeb36",
		"shop.cc items":   "3cfcc532f433ec01",
		"shop.rs user":    "cc90a24cac3f8e9f",
		"shop.rs order":   "8cf4a262db082150",
		"shop.rs ids":     "c79cc7c9c0486a77",
		"shop.go save":    "75554c4b4302df77",
		"shop.go render":  "43a20c04b9a7cc8b",
		"shop.go port":    "184a7fe39ddc326c",
		"shop.go log":     "3033d8e9af6a259a",
		"shop.py mail":    "3fb85dde3e5f09c8",
		"shop.py stock":   "f8e05db46353224e",
		"shop.js mail":    "7173409741c157ce",
		"shop.js stock":   "65871e609e8cda83",
	}
	for _, r := range *stacktest.Recordings[[]recording](t)[recordingFile] {
		if got := crash.GroupSignature(r.Crash); r.Version == "release" && r.Names == "lines" && got != want[r.Bug] {
			t.Errorf("%s: %q, must be %q", r.Bug, got, want[r.Bug])
		}
		current := r.Crash.DeepCopy()
		crash.SetGroup(current)
		recursive := r.Bug == "shop.c list" // its group covers all functions of the recursion
		if r.Version == "release" && r.Names == "lines" && !recursive && crash.GroupSignature(current) != want[r.Bug] {
			t.Errorf("%s: a new record must have the same group, which is right", r.Bug)
		}
	}
}

// Dumps of released versions belong to groups, too.
func TestGroupSignatureOfReleasedVersionsNeverChanges(t *testing.T) {
	earlier := map[string][]string{
		"28eaaf1": {"46c11f9bcaee96b1", "e72dcee3e5a7b6dd", "eeaf22f560896f2c", "fddf18d1979a9d49"},
		"3dd5ff1": {"2c943c97a8b0a441", "bf174c3c402a4c0f", "c576fd5011adf7e2", "eeaf22f560896f2c", "fddf18d1979a9d49"},
	}
	for _, release := range released.Releases(t) {
		var dumps v1alpha1.CoreDumpList
		if err := json.Unmarshal(released.Read(t, release, "coredumps.json"), &dumps); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, d := range dumps.Items {
			got = append(got, crash.GroupSignature(&v1alpha1.PodCrash{Spec: d.Spec, Status: v1alpha1.PodCrashStatus{Summary: d.Status.Summary}}))
		}
		want, ok := earlier[release]
		if !ok { // the crashes of TestStoredDataHasAllForms
			want = []string{"75a3968a8e00fb2c", "bf174c3c402a4c0f", "c576fd5011adf7e2", "fddf18d1979a9d49"}
		}
		if got = distinct(got); !slices.Equal(got, want) {
			t.Errorf("%s: %q, must be %q", release, got, want)
		}
	}
}
