// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"context"
	"fmt"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/words"
)

// listCrashes executes the command list without --group and --watch.
func (l *lister) listCrashes(ctx context.Context) error {
	records, cut, err := l.list(ctx)
	if err != nil {
		return err
	}
	if len(records) == 0 && !l.output.Objects() {
		l.printNone(ctx, "core dumps or recent crashes")
		return nil
	}
	if cut {
		defer l.noteMore(len(records))
	}
	return l.print(ctx, records)
}

// list returns the crashes that match the arguments. cut is true if these are only the newest ones,
// of which there is at least one.
func (l *lister) list(ctx context.Context) (records []cluster.Record, cut bool, err error) {
	o := l.target.Options()
	if l.inTerminal() && !l.all && l.sortBy == "time" {
		records, cut, err = l.NewestCrashes(ctx, l.namespace, o, l.firstWithoutDump)
	} else {
		records, err = l.ListCrashes(ctx, l.namespace, o, l.firstWithoutDump)
	}
	records = slices.DeleteFunc(records, l.tooOld)
	if cut && len(records) == 0 { // the rest of the list can contain matches
		l.all = true
		return l.list(ctx)
	}
	return records, cut, err
}

// addSymbols adds missing functions to crashes. In a table, equal stacks need only one request.
func (l *lister) addSymbols(ctx context.Context, records []cluster.Record) {
	if l.resolver == nil {
		return
	}
	named := map[string]*v1alpha1.CrashSummary{} // nil for a stack without symbols
	for _, r := range records {
		s := r.Status.Summary
		if s == nil {
			continue
		}
		key := stackOf(r.PodCrash) + s.BuildID
		switch same, searched := named[key]; {
		case searched && same == nil:
		case searched && l.isTable():
			s.Frames = same.Frames
			s.Reason = same.Reason
		case l.resolver.Listed(ctx, l.Session, r.PodCrash):
			named[key] = s
		default:
			named[key] = nil
		}
	}
}

// isTable reports whether the output is for people, not for programs.
func (l *lister) isTable() bool { return l.output.Format == "" || l.output.Format == "wide" }

// inTerminal reports whether the output is a table in a terminal.
func (l *lister) inTerminal() bool { return l.isTable() && l.App.TerminalWidth(l.App.Out) > 0 }

// noteMore says that the list has ended after a number of records.
func (l *lister) noteMore(records int) {
	fmt.Fprintf(l.App.ErrOut, "This list covers only the newest %s. To see older crashes and dumps, add --all.\n", words.Count(records, "record"))
}

// tooOld reports whether the crash and all its repeats were before --since.
func (l *lister) tooOld(r cluster.Record) bool {
	return r.LastTime().Before(l.first) && !l.repeatsWait(r.Status.RepeatsDueTime)
}
