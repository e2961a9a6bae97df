// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"maps"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/released"
)

func TestCountersOfReleaseAreLoaded(t *testing.T) {
	s, err := spool.Open(filepath.Join(released.ExtractFile(t, "18891cf0", "crashes.tar.gz"), "node", ".spool"))
	must(t, err)
	defer s.Close()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 12, 31, 9, 30, 0, 0, time.UTC))) // sets the fake clock
		onePerStack := config
		onePerStack.MaxPerLocation = 1
		dumps := New(onePerStack)
		must(t, dumps.Load(s.State(spool.DumpCounts)))
		feed := Pod{Namespace: "promises-shop", NamespaceUID: "any", OwnerKind: "StatefulSet", OwnerName: "feed"}
		if got := dumps.Counts(feed); got.Kept != 2 || got.Suppressed != 2 {
			t.Errorf("feed has the counters %+v, want 2 kept and 2 suppressed dumps", got)
		}
		if !dumps.Repeated(feed.Workload(), "", "heapsnapshot") {
			t.Error("the next heap snapshot of feed counts as the first, want a repeat")
		}

		files := New(config)
		must(t, files.Load(s.State(spool.FileCounts)))
		for _, pod := range []string{"train/dd8503d1-25c6-49dd-ae81-64e760a74923", "audit/46fd1cd8-38c1-4d0e-895e-18bb9d2a8f01"} {
			own, namespace := files.windows(Workload{Namespace: "promises-shop", Kind: "Pod", Name: pod})
			if own.Kept != 1 || namespace.Kept != 2 {
				t.Errorf("%s has %d files and its namespace %d, want 1 and 2", pod, own.Kept, namespace.Kept)
			}
		}
	})
}

// The release has refused the second file of a running container.
func TestCountersOfReleaseWithARefusedFileAreLoaded(t *testing.T) {
	s, err := spool.Open(filepath.Join(released.ExtractFile(t, "a16488f1", "crashes.tar.gz"), "node", ".spool"))
	must(t, err)
	defer s.Close()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 1, 4, 20, 0, 0, time.UTC))) // sets the fake clock
		dumps := New(config)
		must(t, dumps.Load(s.State(spool.DumpCounts)))
		own, namespace := dumps.windows(Workload{Namespace: "shop", Kind: "Pod", Name: "search/b9c4c1bd-1e5f-422d-aa2f-29e059ac040c"})
		if own.Kept != 1 || namespace.Kept != 6 {
			t.Errorf("search has %d dumps and its namespace %d, want 1 and 6", own.Kept, namespace.Kept)
		}

		files := New(config)
		must(t, files.Load(s.State(spool.FileCounts)))
		own, namespace = files.windows(Workload{Namespace: "shop", Kind: "Pod", Name: "audit/277a957d-8e5b-4c19-8226-312451ed24db"})
		if own.Kept != 1 || own.Suppressed != 1 || namespace.Kept != 2 {
			t.Errorf("audit has the counters %+v and its namespace %+v, want 1 of 2 kept files, and 1 suppressed", own, namespace)
		}
	})
}

// Two failed runs have used up the hourly limit for files, and have kept one more file each.
func TestCountersOfReleaseForFailedRunsAreLoaded(t *testing.T) {
	s, err := spool.Open(filepath.Join(released.ExtractFile(t, "acaf7be7", "crashes.tar.gz"), "node", ".spool"))
	must(t, err)
	defer s.Close()
	const batch, audit = "batch/b8bc48ab-ed0a-45be-b8fc-a7cd56d46ad1", "audit/cdffc065-9cfa-4341-b3d2-3ceb05a514e1"
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 2, 7, 45, 0, 0, time.UTC))) // sets the fake clock
		for _, want := range []struct {
			file                          spool.StateKind
			pod                           string
			kept, suppressed, inNamespace int
		}{
			{spool.FileCounts, batch, 2, 2, 4},
			{spool.FileCounts, audit, 2, 3, 4},
			{spool.FailedCounts, batch, 1, 0, 2},
			{spool.FailedCounts, audit, 1, 0, 2},
		} {
			files := New(config)
			must(t, files.Load(s.State(want.file)))
			own, namespace := files.windows(Workload{Namespace: "shop", Kind: "Pod", Name: want.pod})
			if own.Kept != want.kept || own.Suppressed != want.suppressed || namespace.Kept != want.inNamespace {
				t.Errorf("the pod has the counters %+v and its namespace %+v, want %+v", own, namespace, want)
			}
		}
	})
}

// The node handler of the release did not answer in time for the dump of frozen.
func TestCountersOfReleaseWithAnUnansweredDumpAreLoaded(t *testing.T) {
	s, err := spool.Open(filepath.Join(released.ExtractFile(t, "a62ab79d", "crashes.tar.gz"), "node", ".spool"))
	must(t, err)
	defer s.Close()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 4, 1, 40, 0, 0, time.UTC))) // sets the fake clock
		dumps := New(config)
		must(t, dumps.Load(s.State(spool.DumpCounts)))
		for pod, want := range map[string]struct{ kept, unanswered int }{
			"frozen/eda032a5-0302-45aa-8698-6ca1026f18ad":   {0, 1},
			"checkout/d24f1450-8d1c-4cb6-b0fd-249c076285ee": {1, 0},
			"db/b6e440cb-812c-442f-ad29-e49671ca1a17":       {1, 0},
			"reports/61f56f6f-25c0-4d86-ba98-443b158b7ffa":  {1, 0},
			"fresh/6cd2cb1a-3093-4003-bed6-bbd5eb15633d":    {1, 0},
		} {
			own, namespace := dumps.windows(Workload{Namespace: "shop", Kind: "Pod", Name: pod})
			if own.Kept != want.kept || own.Unanswered != want.unanswered || namespace.Kept != 4 {
				t.Errorf("%s has the counters %+v and its namespace %+v, want %+v and 4 kept dumps", pod, own, namespace, want)
			}
		}
	})
}

// Release 0.12.0 has counted the cores of probes under the name of their container.
func TestCoresOfContainersOfReleaseAreLoaded(t *testing.T) {
	s, err := spool.Open(filepath.Join(released.ExtractFile(t, "61837dab", "crashes.tar.gz"), "node", ".spool"))
	must(t, err)
	defer s.Close()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 8, 11, 0, 0, 0, time.UTC))) // sets the fake clock
		dumps := New(config)
		must(t, dumps.Load(s.State(spool.DumpCounts)))
		const checkout = "checkout/89ad4348-f2d2-420f-9ce9-44f193f51046"
		own, namespace := dumps.windows(Workload{Namespace: "shop", Kind: "Pod", Name: checkout})
		if want := map[string]int{"app": 1, "shipper": 1}; !maps.Equal(own.Containers, want) || namespace.Kept != 2 {
			t.Errorf("checkout has %v and its namespace %d, want %v and 2", own.Containers, namespace.Kept, want)
		}
	})
}

// Release 0.13.0 counts the runs of a CronJob together, and the cores of probes on their own.
func TestCronJobsAndProbesOfReleaseAreLoaded(t *testing.T) {
	s, err := spool.Open(filepath.Join(released.ExtractFile(t, "1d4bd995", "crashes.tar.gz"), "node", ".spool"))
	must(t, err)
	defer s.Close()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 9, 22, 20, 0, 0, time.UTC))) // sets the fake clock
		dumps := New(config)
		must(t, dumps.Load(s.State(spool.DumpCounts)))
		for container, w := range map[string]Workload{
			"app":            {Namespace: "shop", Kind: "CronJob", Name: "sync"},
			"app/incidental": {Namespace: "shop", Kind: "Pod", Name: "web/3b4e5666-252b-44e9-a0db-c4d3ca5709ec"},
		} {
			own, namespace := dumps.windows(w)
			if want := map[string]int{container: 1}; !maps.Equal(own.Containers, want) || namespace.Kept != 7 {
				t.Errorf("%s has %v and its namespace %d, want %v and 7", w.Name, own.Containers, namespace.Kept, want)
			}
		}
	})
}
