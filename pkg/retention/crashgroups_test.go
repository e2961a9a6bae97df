// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// dumpsOfGroups returns the dumps of a container, the newest first, a day apart. Each letter is a
// crash group. "-" is a dump without a group, and "e" an echo.
func dumpsOfGroups(letters string) (dumps []*Dump) {
	for i, letter := range letters {
		d := dump(fmt.Sprint("a/p/c/", i+1), time.Duration(i)*day, 1, nil)
		d.echo = letter == 'e'
		if letter != '-' && !d.echo {
			d.group = uint64(letter)
		}
		dumps = append(dumps, d)
	}
	return dumps
}

// keptOf returns the letters of dumpsOfGroups, with "." for each dump that the limits remove.
func keptOf(limits Limits, letters string) string {
	inv := &Inventory{Dumps: dumpsOfGroups(letters)}
	kept := []byte(letters)
	for _, a := range (Policy{Limits: limits}).Plan(inv, nil, now).Actions {
		kept[slices.Index(inv.Dumps, a.Dump)] = '.'
	}
	return string(kept)
}

func TestNewestDumpOfEachGroupStays(t *testing.T) {
	for name, c := range map[string]struct {
		limits      Limits
		dumps, want string // "." is a removed dump
	}{
		"in place of the oldest other dump":  {Limits{MaxPerContainer: 4}, "AAAAAB", "AAA..B"},
		"only the newest of a group":         {Limits{MaxPerContainer: 4}, "AAAABB", "AAA.B."},
		"not a group that has a newer dump":  {Limits{MaxPerContainer: 4}, "BAAAAB", "BAAA.."},
		"a group within the limit":           {Limits{MaxPerContainer: 4}, "AAABAC", "AA.B.C"},
		"the newest groups, if not all fit":  {Limits{MaxPerContainer: 4}, "AAAABCD", "AA..BC."},
		"the half is rounded up":             {Limits{MaxPerContainer: 3}, "AAABC", "AA.B."},
		"a limit of one keeps the newest":    {Limits{MaxPerContainer: 1}, "AB", "A."},
		"keepLast above the half":            {Limits{MaxPerContainer: 4, KeepLast: 3}, "AAAABC", "AAA.B."},
		"keepLast above the limit":           {Limits{MaxPerContainer: 2, KeepLast: 9}, "AAB", "AA."},
		"no old dump without a group":        {Limits{MaxPerContainer: 4}, "AAAA--", "AAAA.."},
		"in place of a dump without a group": {Limits{MaxPerContainer: 4}, "-----A", "---..A"},
		"echoes go first":                    {Limits{MaxPerContainer: 4}, "eAeAeAB", ".A.A.AB"},
		"not beyond the age":                 {Limits{MaxPerContainer: 2, MaxAge: 2 * day}, "AAAB", "AA.."},
		"not at a size limit":                {Limits{MaxPerContainer: 9, MaxBytes: 3}, "AAAB", "AAA."},
	} {
		t.Run(name, func(t *testing.T) {
			if got := keptOf(c.limits, c.dumps); got != c.want {
				t.Errorf("of the dumps %s, the plan keeps %s, want %s", c.dumps, got, c.want)
			}
		})
	}
}

func TestGroupsKeepTheNumberAndTheNewestHalf(t *testing.T) {
	for seed := range uint64(10 * cases) {
		r := rand.New(rand.NewPCG(seed, 0))
		p := Policy{MaxPerContainer: 1 + r.IntN(8)}
		p.KeepLast = r.IntN(p.MaxPerContainer + 1)
		var letters string
		for range 1 + r.IntN(25) {
			letters += pick(r, "A", "A", "A", "B", "-", pick(r, "C", "D", "E", "F", "G"))
		}
		inv := &Inventory{Dumps: dumpsOfGroups(letters)}
		plan := p.Plan(inv, nil, now)
		rest := after(inv, plan).Dumps
		if want := min(len(letters), p.MaxPerContainer); len(rest) != want {
			t.Fatalf("%+v keeps %d of the dumps %s, want %d", p.Limits, len(rest), letters, want)
		}
		newest := min(len(letters), max(p.KeepLast, p.MaxPerContainer-p.MaxPerContainer/2))
		if !slices.Equal(rest[:newest], inv.Dumps[:newest]) {
			t.Fatalf("%+v removes %q of the dumps %s, want the newest %d to stay", p.Limits, short(plan), letters, newest)
		}
		stopped := after(inv, &Plan{Actions: slices.DeleteFunc(plan.Actions, func(Action) bool { return r.IntN(2) == 0 })})
		if !slices.Equal(after(stopped, p.Plan(stopped, nil, now)).Dumps, rest) {
			t.Fatalf("%+v keeps others of the dumps %s after a run that has stopped, want the same", p.Limits, letters)
		}
	}
}

func TestOnlyCrashesAndHeapDumpsHaveAGroup(t *testing.T) {
	if groupOf(&v1alpha1.CoreDump{}) == noGroup {
		t.Error("a core without stacks has no group, want one")
	}
	heap := func(format v1alpha1.DumpFormat) uint64 {
		var d v1alpha1.CoreDump
		d.Spec.Capture.Format, d.Spec.Process.Snapshot = format, true
		return groupOf(&d)
	}
	if java, node := heap(v1alpha1.FormatHPROF), heap(v1alpha1.FormatHeapSnapshot); java == noGroup || node == noGroup || java == node {
		t.Errorf("the heap dumps of two formats have the groups %x and %x, want two different ones", java, node)
	}
	for name, change := range map[string]func(*v1alpha1.CoreDumpSpec){
		"collected file": func(s *v1alpha1.CoreDumpSpec) { s.Capture.Format = "file" },
		"echo":           func(s *v1alpha1.CoreDumpSpec) { s.Process.Echo = true },
		"snapshot":       func(s *v1alpha1.CoreDumpSpec) { s.Process.Snapshot = true },
		"stop":           func(s *v1alpha1.CoreDumpSpec) { s.Process.Stopped = true },
		"manual process": func(s *v1alpha1.CoreDumpSpec) { s.Process.Manual = true },
	} {
		var d v1alpha1.CoreDump
		change(&d.Spec)
		if group := groupOf(&d); group != noGroup {
			t.Errorf("%s: the group is %x, want none", name, group)
		}
	}
}
