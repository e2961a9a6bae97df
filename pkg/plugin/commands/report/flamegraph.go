// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/google/pprof/profile"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
)

// omittedCalls is the name of the calls that a stack lacks.
const omittedCalls = "..."

// threadStacks returns the known stacks of all threads of a process, first that of the thread that
// crashed.
func threadStacks(c *v1alpha1.PodCrash) (all []v1alpha1.ThreadStack) {
	s := c.Status.Summary
	if s == nil {
		return nil
	}
	if len(s.Frames) > 0 {
		all = append(all, v1alpha1.ThreadStack{Count: 1, HangRole: s.HangRole, Frames: s.Frames})
	}
	all = append(all, s.Stacks...)
	for _, o := range s.Others {
		all = append(all, v1alpha1.ThreadStack{Count: 1, Frames: []v1alpha1.CrashFrame{o.CrashFrame}})
	}
	return all
}

// frameName returns the name of a function, safe for a terminal. Without a name, it is a place in a
// file, which is equal in all processes.
func frameName(f *v1alpha1.CrashFrame) string {
	switch {
	case f.Function != "":
		return cli.Line(f.Function)
	case f.Module != "":
		return cli.Line(path.Base(f.Module) + "+" + f.Offset)
	}
	return "??"
}

// writeFolded writes a line for each stack, with the outermost function first and the number of
// threads at the end, as flamegraph.pl and speedscope read it.
func writeFolded(w io.Writer, crashes []v1alpha1.PodCrash) error {
	threads := map[string]int64{}
	for i := range crashes {
		for _, stack := range threadStacks(&crashes[i]) {
			var names []string
			for _, f := range slices.Backward(stack.Frames) {
				if f.Omitted > 0 {
					names = append(names, omittedCalls)
				}
				names = append(names, strings.ReplaceAll(frameName(&f), ";", ":")) // types of Go can contain it
			}
			threads[strings.Join(names, ";")] += int64(stack.Count)
		}
	}
	for _, stack := range cli.SortedKeys(threads) {
		if _, err := fmt.Fprintln(w, stack, threads[stack]); err != nil {
			return err
		}
	}
	return nil
}

// newProfile returns a profile for pprof that counts the threads in each function. The label thread
// is "crashed" or "other", and the label hang is the part of the threads in a hang.
func newProfile(crashes []v1alpha1.PodCrash) *profile.Profile {
	type place struct {
		function, file string
		line           int32
	}
	p := &profile.Profile{SampleType: []*profile.ValueType{{Type: "threads", Unit: "count"}}}
	locations := map[place]*profile.Location{}
	at := func(l place) *profile.Location {
		known := locations[l]
		if known == nil {
			id := uint64(len(locations) + 1)
			f := &profile.Function{ID: id, Name: l.function, Filename: l.file}
			known = &profile.Location{ID: id, Line: []profile.Line{{Function: f, Line: int64(l.line)}}}
			locations[l] = known
			p.Function = append(p.Function, f)
			p.Location = append(p.Location, known)
		}
		return known
	}
	for i := range crashes {
		p.TimeNanos = max(p.TimeNanos, crashes[i].Spec.Process.Time.UnixNano())
		for n, stack := range threadStacks(&crashes[i]) {
			thread := "other"
			if n == 0 && len(crashes[i].Status.Summary.Frames) > 0 && !crashes[i].Spec.Process.Snapshot {
				thread = "crashed"
			}
			sample := &profile.Sample{Value: []int64{int64(stack.Count)}, Label: map[string][]string{"thread": {thread}}}
			if stack.HangRole != "" {
				sample.Label["hang"] = []string{cli.Line(string(stack.HangRole))}
			}
			for _, f := range stack.Frames {
				sample.Location = append(sample.Location, at(place{frameName(&f), cli.Line(f.File), f.Line}))
				if f.Omitted > 0 {
					sample.Location = append(sample.Location, at(place{function: omittedCalls}))
				}
			}
			p.Sample = append(p.Sample, sample)
		}
	}
	return p
}
