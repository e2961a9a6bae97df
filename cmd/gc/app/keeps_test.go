// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

// story is a store with the limits of the chart and the total of the README. All sizes are a 1024th
// of the real ones, so the tests give them in MiB and store KiB.
type story struct {
	*environment
	// bodies contains the keys of the cores and programs for each tag.
	bodies map[string][]string
	dumps  int
	policy string
	code   int
}

// trait changes the description of the dump with an index in its series.
type trait func(i int, d *v1alpha1.CoreDump)

func segfault(_ int, d *v1alpha1.CoreDump)   { d.Spec.Process.SignalName = "SIGSEGV" }
func asEcho(_ int, d *v1alpha1.CoreDump)     { d.Spec.Process.Echo = true }
func asSnapshot(_ int, d *v1alpha1.CoreDump) { d.Spec.Process.Snapshot = true }
func asFile(_ int, d *v1alpha1.CoreDump)     { d.Spec.Capture.Format = "file" }
func truncated(_ int, d *v1alpha1.CoreDump)  { d.Status.Truncated = true }
func asHeapDump(_ int, d *v1alpha1.CoreDump) { d.Spec.Capture.Format = v1alpha1.FormatHPROF }
func damaged(_ int, d *v1alpha1.CoreDump)    { *d = v1alpha1.CoreDump{} }
func ownGroup(i int, d *v1alpha1.CoreDump)   { inGroup(100+i)(i, d) }

func inGroup(n int) trait {
	return func(_ int, d *v1alpha1.CoreDump) {
		d.Status.Summary = &v1alpha1.CrashSummary{Group: &v1alpha1.CrashGroupKey{Rule: 3, Signature: fmt.Sprintf("%016x", n)}}
	}
}

// The containers of a series. "?" becomes other letters for each dump, and "#" one of 14 numbers.
const (
	teams    = "team#/svc?-0/app"
	rollout  = "shop/web-5d8f7c9b6d-?/app"
	tekton   = "ci/test-run-?-unit-pod/step-test"
	inShop   = "shop/svc?-0/app"
	database = "shop/db-0/db"
)

// series stores n dumps with ages from oldest to newest hours.
func (s *story) series(tag string, n, size int, oldest, newest float64, container string, traits ...trait) (keys []storage.Key) {
	for i := range n {
		age := time.Duration((oldest + (newest-oldest)*float64(i)/float64(max(1, n-1))) * float64(time.Hour))
		s.dumps++
		letters := fmt.Sprintf("%c%c", 'a'+s.dumps/26, 'a'+s.dumps%26)
		k := s.dump(strings.NewReplacer("?", letters, "#", fmt.Sprint(i%14)).Replace(container), age, size<<10)
		data, err := storage.ReadObject(s.t.Context(), &s.objects, k.Record(), "", mebibyte)
		required.NoError(s.t, err)
		var d v1alpha1.CoreDump
		required.NoError(s.t, json.Unmarshal(data, &d))
		d.Spec.Process.SignalName = "SIGABRT"
		for _, change := range traits {
			change(i, &d)
		}
		data, err = json.Marshal(d)
		required.NoError(s.t, err)
		s.put(k.Record(), string(data), age)
		s.bodies[tag] = append(s.bodies[tag], k.Body(storage.CodecZstd))
		keys = append(keys, k)
	}
	return keys
}

// one stores one dump with an age in hours.
func (s *story) one(tag string, size int, age float64, container string, traits ...trait) {
	s.series(tag, 1, size, age, age, container, traits...)
}

func (s *story) fresh()                        { s.series("fresh", 6, 100, 40, 2, teams) }
func (s *story) fullWeek()                     { s.series("week", 14, 1090, 150, 70, teams) }
func (s *story) aborts(n int, traits ...trait) { s.series("loop", n, 1, 7, 1, database, traits...) }

func (s *story) gc(flags ...string) {
	limits := []string{"--max-per-container=20", "--max-bytes-per-namespace=200Mi", "--max-bytes=15Mi"}
	s.code = s.runWithPolicy(s.policy, append(limits, flags...)...)
}

// threeDays runs gc on each of the three days before now.
func (s *story) threeDays() {
	for s.now = now.Add(-3 * day); s.now.Before(now); s.now = s.now.Add(day) {
		s.gc()
	}
}

// kept contains the number of dumps that stay for some tags.
type kept = map[string]int

type storyTest struct {
	name  string
	steps func(*story)
	// flags are for a run after the steps.
	flags string
	code  int
	kept  kept
}

func runStories(t *testing.T, tests []storyTest) {
	for _, c := range tests {
		t.Run(c.name, func(t *testing.T) {
			s := &story{environment: newEnvironment(t), bodies: map[string][]string{}, policy: "namespaces: {}"}
			c.steps(s)
			s.gc(strings.Fields(c.flags)...)
			if s.code != c.code {
				t.Errorf("gc exits with %d, want %d\n%s%s", s.code, c.code, s.out, s.log)
			}
			for tag, want := range c.kept {
				got := 0
				for _, key := range s.bodies[tag] {
					if _, err := s.objects.Stat(t.Context(), key); err == nil {
						got++
					}
				}
				if got != want || len(s.bodies[tag]) == 0 {
					t.Errorf("%d of %d dumps with the tag %q stay, want %d", got, len(s.bodies[tag]), tag, want)
				}
			}
		})
	}
}

func TestTotalLimitKeepsFreshCores(t *testing.T) {
	stormAfter := func(oldest, newest float64) func(*story) {
		return func(s *story) {
			s.series("small", 56, 60, oldest, newest, teams)
			s.threeDays()
			s.series("storm", 18, 900, .9, .1, rollout, ownGroup)
		}
	}
	runStories(t, []storyTest{
		{name: "large cores after small ones of this week", kept: kept{"small": 56, "storm": 13}, steps: stormAfter(140, 70)},
		{name: "a rollout with 19 cores of 1 GiB", kept: kept{"fresh": 6}, steps: func(s *story) {
			s.fresh()
			s.series("storm", 19, 1024, .9, .1, rollout)
		}},
		{name: "70 jobs with unrelated pod names", kept: kept{"fresh": 6}, steps: func(s *story) {
			s.fresh()
			s.series("storm", 70, 256, .9, .1, tekton)
		}},
		{name: "three fresh cores after a full week", kept: kept{"fresh": 3}, steps: func(s *story) {
			s.fullWeek()
			s.series("fresh", 3, 1024, 3, 1, inShop)
		}},
		{name: "a core and its files after a full week", kept: kept{"core": 1, "files": 3}, steps: func(s *story) {
			s.fullWeek()
			s.one("core", 500, 1, database)
			s.series("files", 3, 1, .99, .98, database, asFile)
		}},
		{name: "two cores of 4 GiB", kept: kept{"large": 2}, steps: func(s *story) {
			s.series("week", 40, 200, 60, 30, teams)
			s.series("large", 2, 4096, 2, 1, database)
		}},
		{name: "a core of 7 GiB, its programs and earlier cores", kept: kept{"earlier": 2, "program": 3, "large": 1}, steps: func(s *story) {
			s.series("week", 40, 220, 150, 60, teams)
			s.series("earlier", 2, 200, 9, 8, inShop)
			for range 3 {
				s.module("program", "shop", 50, 7.0/6)
			}
			s.one("large", 7168, 1, database)
		}},
		{name: "9 GiB of fresh cores in a namespace without limits", kept: kept{"held": 36}, steps: func(s *story) {
			s.policy = `namespaces: {forensics: {maxAge: "0", maxPerContainer: 0, maxBytes: "0"}}`
			s.series("week", 30, 256, 150, 70, teams)
			s.series("held", 36, 256, 20, 2, "forensics/lab-0/app")
		}},
		{name: "9 GiB of fresh cores after older weeks", kept: kept{"fresh": 36}, steps: func(s *story) {
			s.series("stale", 40, 256, 600, 200, teams)
			s.series("fresh", 36, 256, 90, 2, inShop)
		}},
		{name: "a far lower limit is postponed", flags: "--max-bytes=2Mi", code: exitIncomplete, kept: kept{"small": 50}, steps: func(s *story) {
			s.series("small", 50, 30, 400, 30, teams)
			s.one("large", 1900, 5, database)
			s.threeDays()
		}},
		{name: "the removal of restored dumps is postponed", code: exitIncomplete, kept: kept{"restored": 60}, steps: func(s *story) {
			s.fullWeek()
			s.threeDays()
			s.storedAt(now.Add(-time.Minute), s.series("restored", 60, 30, 600, 300, teams)...)
		}},
		{name: "a large namespace pays even without a storm", kept: kept{"week": 28, "shop": 31}, steps: func(s *story) {
			s.series("week", 28, 256, 150, 100, teams)
			s.series("shop", 36, 256, 90, 2, inShop)
		}},
		{name: "large cores displace those of older weeks at once", kept: kept{"small": 0}, steps: stormAfter(600, 200)},
	})
}

func TestLoopOfLargeDumpsLosesItsOwnRepeats(t *testing.T) {
	old := func(s *story, n int) { s.series("old", n, 200, 690, 200, teams) }
	// loop stores old dumps of other teams, and then n dumps of one workload within eight hours.
	loop := func(others, n, size int, container string, traits ...trait) func(*story) {
		return func(s *story) {
			old(s, others)
			s.series("loop", n, size, 8, .1, container, traits...)
		}
	}
	asNodeHeap := func(_ int, d *v1alpha1.CoreDump) { d.Spec.Capture.Format = v1alpha1.FormatHeapSnapshot }
	runStories(t, []storyTest{
		{name: "a pod has 24 cores of 800 MiB", kept: kept{"old": 14, "near": 3, "loop": 17}, steps: func(s *story) {
			s.series("old", 14, 100, 690, 200, teams)
			s.series("near", 3, 100, 70, 20, inShop)
			s.series("loop", 24, 800, 8, .1, database)
		}},
		{name: "a rollout of 20 pods with 1 GiB each", kept: kept{"old": 14, "loop": 12}, steps: loop(14, 20, 1024, rollout)},
		{name: "20 heap dumps of a JVM", kept: kept{"old": 14, "loop": 15}, steps: loop(14, 20, 800, database, asHeapDump, ownGroup)},
		{name: "20 heap dumps of Node.js", kept: kept{"old": 14, "loop": 15}, steps: loop(14, 20, 800, database, asNodeHeap, asSnapshot)},
		{name: "at the limit of a namespace", flags: "--max-bytes-per-namespace=6Mi", kept: kept{"near": 3, "loop": 7}, steps: func(s *story) {
			s.series("near", 3, 100, 70, 20, inShop)
			s.series("loop", 9, 800, 8, .1, database)
		}},
		{name: "the newest third stays", kept: kept{"old": 41, "loop": 7}, steps: loop(50, 12, 1000, database)},
		{name: "two cores of 6 GiB", flags: confirm, kept: kept{"loop": 2}, steps: loop(40, 2, 6000, database)},
		{name: "8 different bugs", kept: kept{"loop": 8}, steps: loop(40, 8, 1500, database, ownGroup)},
		{name: "8 snapshots", kept: kept{"loop": 8}, steps: loop(40, 8, 1500, database, asSnapshot)},
		{name: "8 collected files", kept: kept{"loop": 8}, steps: loop(40, 8, 1500, database, asFile)},
		{name: "8 damaged descriptions", kept: kept{"loop": 8}, steps: loop(40, 8, 1500, database, damaged)},
		{name: "without maxPerContainer", flags: "--max-per-container=0", kept: kept{"loop": 8}, steps: loop(40, 8, 1500, database)},
		{name: "the same group in other workloads", kept: kept{"loop": 8}, steps: loop(40, 8, 1500, inShop)},
		{name: "the first crash of a loop, after an earlier bug", kept: kept{"earlier": 1, "first": 1, "loop": 6}, steps: func(s *story) {
			s.one("earlier", 100, 150, database, inGroup(2))
			s.one("first", 1000, 9, database)
			loop(40, 9, 1000, database)(s)
		}},
		{name: "the only whole core, between truncated ones", kept: kept{"whole": 1}, steps: func(s *story) {
			s.one("before", 64, 40, database, inGroup(2), truncated)
			s.one("whole", 1500, 30, database, inGroup(2))
			s.one("after", 64, 20, database, inGroup(2), truncated)
			loop(40, 7, 1000, database)(s)
		}},
		{name: "the only whole heap dump, between truncated ones", kept: kept{"whole": 1}, steps: func(s *story) {
			s.one("before", 64, 40, database, asHeapDump, truncated)
			s.one("whole", 1500, 30, database, asHeapDump)
			loop(40, 7, 1000, database, asHeapDump, truncated)(s)
		}},
	})
}

func TestCrashLoopKeepsTheOnlyCoreOfABug(t *testing.T) {
	afterSegfault := func(aborts int) func(*story) {
		return func(s *story) {
			s.one("first", 1, 8, database, segfault)
			s.aborts(aborts)
		}
	}
	after := func(n int, kind trait) func(*story) {
		return func(s *story) {
			s.series("old", n, 1, 600, 100, database, kind)
			s.aborts(20, inGroup(3))
		}
	}
	runStories(t, []storyTest{
		{name: "one SIGSEGV and 20 aborts without stacks", kept: kept{"first": 1, "loop": 19}, steps: afterSegfault(20)},
		{name: "two groups with the same signal, over many runs", kept: kept{"earlier": 1, "first": 1, "loop": 18}, steps: func(s *story) {
			s.one("earlier", 1, 300, database, inGroup(1))
			s.one("first", 1, 11, database, inGroup(2))
			for age := 10.0; age > 0; age-- {
				s.gc()
				s.series("loop", 3, 1, age, age-.5, database, inGroup(3))
			}
		}},
		{name: "after 19 bugs", kept: kept{"old": 10, "loop": 10}, steps: after(19, ownGroup)},
		{name: "after 19 bugs, with keepLast", flags: "--keep-last=15", kept: kept{"old": 5, "loop": 15}, steps: after(19, ownGroup)},
		{name: "each core has an echo", kept: kept{"loop": 20, "echoes": 0}, steps: func(s *story) {
			s.fresh()
			s.aborts(20, inGroup(3))
			s.series("echoes", 20, 1, 6.99, .99, database, asEcho, inGroup(4))
		}},
		{name: "after 8 heap dumps", kept: kept{"old": 1, "loop": 19}, steps: after(8, asHeapDump)},
		{name: "a whole core before 20 truncated ones", kept: kept{"whole": 1, "loop": 19}, steps: func(s *story) {
			s.one("whole", 1, 8, database)
			s.aborts(20, truncated)
		}},
		{name: "after 19 snapshots", kept: kept{"old": 0, "loop": 20}, steps: after(19, asSnapshot)},
		{name: "after 8 damaged descriptions", kept: kept{"old": 0, "loop": 20}, steps: after(8, damaged)},
		{name: "each crash has its own group", kept: kept{"first": 0, "loop": 20}, steps: func(s *story) {
			s.one("first", 1, 8, database, inGroup(1))
			s.aborts(20, ownGroup)
		}},
		{name: "a limit of one", flags: "--max-per-container=1", kept: kept{"first": 0, "loop": 1}, steps: afterSegfault(3)},
		{name: "a limit of two", flags: "--max-per-container=2", kept: kept{"first": 1, "loop": 1}, steps: afterSegfault(3)},
		{name: "in a full store, the core can be surplus", kept: kept{"first": 0}, steps: func(s *story) {
			s.series("stale", 59, 256, 600, 200, teams)
			s.series("replica", 2, 20, 30, 2, "shop/db-1/db")
			s.one("first", 20, 8, database, segfault)
			s.series("loop", 20, 20, 7, 1, database)
		}},
	})
}

func TestTotalLimitSparesTheOldDumpsOfAHold(t *testing.T) {
	const forensics = `namespaces: {forensics: {maxAge: "0", maxPerContainer: 0, maxBytes: "0"}}`
	month := func(s *story, policy string) {
		s.policy = policy
		s.series("held", 12, 100, 2000, 900, "forensics/svc?-0/app")
		s.series("month", 30, 60, 700, 200, teams)
		s.fresh()
	}
	stormAfter := func(policy string, n, size int, container string) func(*story) {
		return func(s *story) {
			month(s, policy)
			s.threeDays()
			s.series("storm", n, size, .9, .1, container, ownGroup)
		}
	}
	runStories(t, []storyTest{
		{name: "70 jobs crash", kept: kept{"held": 12, "month": 0, "fresh": 6}, steps: stormAfter(forensics, 70, 256, tekton)},
		{name: "before the limit is trusted", kept: kept{"held": 12, "fresh": 6}, steps: func(s *story) {
			month(s, forensics)
			s.series("storm", 70, 256, .9, .1, tekton)
		}},
		{name: "a rollout", kept: kept{"held": 12, "month": 0, "fresh": 6}, steps: stormAfter(forensics, 19, 1024, rollout)},
		{name: "the held namespace has the storm", kept: kept{"held": 12, "month": 0, "fresh": 6},
			steps: stormAfter(`namespaces: {forensics: {maxAge: "0"}}`, 70, 256, "forensics/test-run-?-unit-pod/step-test")},
		{name: "without a default age, nothing is held", flags: "--max-age=0", kept: kept{"held": 0}, steps: func(s *story) {
			month(s, forensics)
			s.series("storm", 70, 256, .9, .1, tekton)
		}},
		{name: "the total still applies", kept: kept{"held": 14, "fresh": 6}, steps: func(s *story) {
			s.policy = forensics
			s.series("held", 16, 1024, 2000, 900, "forensics/svc?-0/app")
			s.fresh()
		}},
		{name: "the limit of the namespace removes its oldest dumps", kept: kept{"held": 0, "new": 9}, steps: func(s *story) {
			s.policy = `namespaces: {forensics: {maxAge: "0", maxBytes: 1Mi}}`
			s.series("held", 2, 110, 2000, 900, "forensics/svc?-0/app")
			s.series("new", 9, 110, 9, 1, "forensics/svc?-0/app")
		}},
	})
}
