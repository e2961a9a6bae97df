// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/released"
)

// TestDumpsOfReleasedNodeHandlersAreUploaded starts the node handler with the directory that the
// node handler of a release left when it was killed. Without a cluster, it uploads the dumps of
// pods that were identified before. The others wait on the node.
func TestDumpsOfReleasedNodeHandlersAreUploaded(t *testing.T) {
	want := []string{"checkout 162920", "web-0 162920", "web-0 90000 truncated"}
	for _, release := range released.Releases(t) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(released.Extract(t, release), "node")
			quarantined, err := filepath.Glob(filepath.Join(dir, ".aside", "*"))
			must(t, err)
			store := "file://" + t.TempDir()
			h := startProcess(t, nil, "--store="+store, "--core-name-template=core-%e-%t-%p-%s", "--settle=10ms", dir)
			h.eventually(t, "the identified dumps are uploaded", func() bool { return len(uploaded(t, store)) >= len(want) })
			if got := uploaded(t, store); !slices.Equal(got, want) {
				t.Errorf("uploaded %q, want %q", got, want)
			}
			waiting, err := filepath.Glob(filepath.Join(dir, ".spool", "*", "*", "core"))
			if err != nil || len(waiting) < 2 {
				t.Errorf("the dumps %q wait on the node, want 2; %v", waiting, err)
			}
			if left, err := filepath.Glob(filepath.Join(dir, ".aside", "*")); err != nil || !slices.Equal(left, quarantined) {
				t.Errorf("the quarantine contains %q, want %q; %v", left, quarantined, err)
			}
		})
	}
}

// TestRepeatsOfReleasedNodeHandlersAreStored starts the node handler with a directory in which a
// release has left the record of one crash, and an open collection of three more.
func TestRepeatsOfReleasedNodeHandlersAreStored(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"21d51f4", "5eb836a2", "6252763b"} {
		t.Run(release, func(t *testing.T) { checkRepeatsOfRelease(t, release) })
	}
}

func checkRepeatsOfRelease(t *testing.T, release string) {
	t.Helper()
	dir := filepath.Join(released.Extract(t, release), "node")
	if open, err := filepath.Glob(filepath.Join(dir, ".spool", "records", "*.open")); err != nil || len(open) != 1 {
		t.Fatalf("the release has left the collections %q, want one; %v", open, err)
	}
	store := "file://" + t.TempDir()
	h := startProcess(t, nil, "--store="+store, dir)
	var got []string
	h.eventually(t, "the records of the crash loop are stored", func() bool {
		got = nil
		for l, err := range storage.NewCrashes(openStore(t, store)).ListUpTo(t.Context(), storage.Scope{}, "", 100) {
			must(t, err)
			if c := l.Record; c.Spec.PodName == "loop" && c.Status.Core.State == v1alpha1.CoreMissing {
				repeats := cmp.Or(c.Status.Repeats, &v1alpha1.CrashRepeats{})
				got = append(got, fmt.Sprintf("%s with %d repeats", c.Status.Core.Reason, repeats.Count))
			}
		}
		return len(got) >= 2
	})
	slices.Sort(got)
	if want := []string{"rate-limit with 0 repeats", "rate-limit with 2 repeats"}; !slices.Equal(got, want) {
		t.Errorf("the crash loop has the records %q, want %q", got, want)
	}
}

// uploaded describes the dumps in the store, sorted.
func uploaded(t *testing.T, url string) (dumps []string) {
	t.Helper()
	for _, d := range storagetest.Dumps(t, openStore(t, url)) {
		text := fmt.Sprintf("%s %d", d.Spec.PodName, d.Status.Size)
		if d.Status.Truncated {
			text += " truncated"
		}
		dumps = append(dumps, text)
	}
	slices.Sort(dumps)
	return dumps
}
