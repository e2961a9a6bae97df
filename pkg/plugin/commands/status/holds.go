// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/plugin/installed"
	"example.io/coredump/pkg/util/gcresult"
	"example.io/coredump/pkg/util/words"
)

// retentionNotes returns what the finished runs of gc have reported about holds and hidden data,
// whatever their exit codes. For each, the run that started last counts, because an earlier one can
// end later with older knowledge.
func (in *installation) retentionNotes() (notes []string) {
	var holds gcresult.Result
	var hidden *int
	for _, r := range in.gcResults() {
		if r.HoldCount != nil {
			holds = r
		}
		hidden = cmp.Or(r.HiddenNamespaces, hidden)
	}
	switch {
	case holds.HoldCount == nil:
		return []string{"holds are unknown, and so is hidden data: no finished pod of gc reports them"}
	case *holds.HoldCount > len(holds.Holds):
		notes = append(notes, "holds in force: "+strings.Join(holds.Holds, ", ")+", and "+words.Number(*holds.HoldCount-len(holds.Holds))+" more",
			"To list them all: "+in.admin("list"))
	case *holds.HoldCount > 0:
		notes = append(notes, "holds in force: "+strings.Join(holds.Holds, ", "))
	}
	switch {
	case hidden == nil:
		notes = append(notes, "hidden data is unknown: no finished pod of gc reports it")
	case *hidden > 0:
		notes = append(notes, "namespaces with earlier data that their users cannot see: "+words.Number(*hidden),
			see("dumps-are-missing-after-a-restore"))
	}
	return notes
}

// gcResults returns the results of gc's finished containers, in the order of their start.
func (in *installation) gcResults() (results []gcresult.Result) {
	var ends []*corev1.ContainerStateTerminated
	for _, pod := range installed.OfProgram(in.pods, installed.GC) {
		if end := installed.GCState(pod).Terminated; end != nil {
			ends = append(ends, end)
		}
	}
	slices.SortFunc(ends, func(a, b *corev1.ContainerStateTerminated) int {
		return cmp.Or(a.StartedAt.Compare(b.StartedAt.Time), a.FinishedAt.Compare(b.FinishedAt.Time))
	})
	for _, end := range ends {
		if r, err := gcresult.Decode(end.Message); err == nil { // gc 0.13.0 writes no result
			results = append(results, r)
		}
	}
	return results
}
