// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language"
)

// gap adds a text to the gaps of the report, unless they contain it.
func (t *tracer) gap(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(t.report.Gaps, text) {
		t.report.Gaps = append(t.report.Gaps, text)
	}
}

// missingFiles reports the first modules on the stacks that have no file.
func (t *tracer) missingFiles(stacks []nativeStack) {
	const maxNames = 4
	var names []string
	for _, s := range stacks {
		for _, f := range s.frames {
			if !f.Guessed || len(names) == maxNames { // without a file, there is no unwind information
				continue
			}
			if m := t.process.Module(f.LookupAddress()); m != nil && m.File == nil && !slices.Contains(names, path.Base(m.Path)) {
				names = append(names, path.Base(m.Path))
			}
		}
	}
	if names != nil {
		t.gap("%s%s", stacktrace.UnreadFiles, strings.Join(names, ", "))
	}
}

// missingCalls reports what the languages know to be missing in a stack.
func (t *tracer) missingCalls(calls []language.Call) {
	for _, c := range calls {
		if c.Gap != "" {
			t.gap("%s", c.Gap)
		}
	}
}

// missingStacks reports how many of all threads or goroutines are in none of the stacks.
func (t *tracer) missingStacks(noun string, all int, stacks []stacktrace.Stack) {
	missing := all
	for _, s := range stacks {
		missing -= s.Count
	}
	if missing > 0 {
		t.gap("the stacks of %d %s are missing, because there are too many %[2]s or frames", missing, noun)
	}
}
