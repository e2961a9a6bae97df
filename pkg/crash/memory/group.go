// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"fmt"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// maxLimits is the number of memory limits for which runs are described.
const maxLimits = 3

// ExplainGroup describes a group from its newest records, in any order. It returns nil unless they
// are OOM kills or had a full heap. Of the kills with the newest limit and image, it shows that
// with the best evidence.
func ExplainGroup(crashes []v1alpha1.PodCrash) *Explanation {
	var kills []*kill
	for i := range crashes {
		if k := newKill(&crashes[i]); k != nil {
			kills = append(kills, k)
		}
	}
	if len(crashes) == 0 {
		return nil
	}
	if len(kills) == 0 {
		newest := slices.MaxFunc(crashes, func(a, b v1alpha1.PodCrash) int { return a.LastTime().Compare(b.LastTime()) })
		return explainFullHeap(&newest)
	}
	slices.SortStableFunc(kills, func(a, b *kill) int { return b.record.LastTime().Compare(a.record.LastTime()) })
	shown := kills[0]
	for _, k := range kills {
		// Holders and heap limits are only known if a reading has succeeded in time.
		addsLanguage := k.heap.language != "" && shown.heap.language == ""
		addsReading := (k.cause() > atStart || addsLanguage) && shown.cause() <= atStart
		better := addsReading || shown.cause() == unknown
		if k.sameProgram(shown) && k.limit == shown.limit && better {
			shown = k
		}
	}
	e := shown.explain()
	run := e.Sentences
	e.Sentences = nil
	e.describeRuns(kills)
	if len(kills) > 1 && len(run) > 0 {
		e.add("The details are from a run of pod %s.", shown.record.Spec.PodName)
	}
	e.Sentences = append(e.Sentences, run...)
	if runs, longest := shortRuns(kills); longest > 0 && shown.cause() == atStart {
		e.Next = fmt.Sprintf("The container was %s in the last %s. If the program needs that much memory, %s.",
			killedWithin(longest), runs, shown.raise())
	}
	if i := slices.IndexFunc(kills, shown.needsMore); i >= 0 {
		size, _ := kills[i].curve.plateau()
		e.LimitedHeap = ""
		e.Next = fmt.Sprintf("With a limit of %s, the same image leveled off at %s: %s above that.",
			quantity(kills[i].limit), MiB(size), raise(shown.limit))
	}
	return e
}

func (k *kill) sameProgram(other *kill) bool {
	a := &k.record.Spec
	b := &other.record.Spec
	return a.ContainerName == b.ContainerName && a.Image == b.Image && a.ImageID == b.ImageID
}

// needsMore reports whether another run shows that the limit of k is too low. That run must have
// leveled off between both limits, for longer than k ran.
func (k *kill) needsMore(other *kill) bool {
	if other.curve == nil || k.limit == 0 || !k.sameProgram(other) {
		return false
	}
	size, lasted := other.curve.plateau()
	return size > k.limit && size < other.limit/10*9 && lasted > max(k.ran, time.Minute)
}

// describeRuns adds how many records were read, and how long the runs with the newest limits
// lasted.
func (e *Explanation) describeRuns(kills []*kill) {
	e.add("This is based on %s of the group, beginning with the newest.", words.Count(len(kills), "record"))
	var limits []int64
	runs := map[int64][]time.Duration{}
	for _, k := range kills {
		if k.ran <= 0 {
			continue
		}
		if runs[k.limit] == nil {
			limits = append(limits, k.limit)
		}
		runs[k.limit] = append(runs[k.limit], max(k.ran, time.Second))
	}
	for _, limit := range limits[:min(len(limits), maxLimits)] {
		with := "Without a limit"
		if limit > 0 {
			with = "With a limit of " + quantity(limit)
		}
		shortest := duration.Words(slices.Min(runs[limit]))
		lasted := "about " + shortest
		if longest := duration.Words(slices.Max(runs[limit])); longest != shortest {
			lasted = "between " + shortest + " and " + longest
		}
		e.add("%s, %s lasted %s.", with, words.Count(len(runs[limit]), "run"), lasted)
	}
}

// shortRuns counts the newest runs that were all short and had the same limit, as in "9 runs", and
// returns the longest duration. That is 0 unless there are several.
func shortRuns(kills []*kill) (runs string, longest time.Duration) {
	noun := "run"
	n := 0
	for ; n < len(kills) && kills[n].short() && kills[n].limit == kills[0].limit; n++ {
		longest = max(longest, kills[n].ran)
		if kills[n].record.Count() > 1 { // the durations of repeats are unknown
			noun = "recorded run"
		}
	}
	if n < 2 {
		return "", 0
	}
	return words.Count(n, noun), longest
}
