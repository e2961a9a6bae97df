// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"
	"strings"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/util/gcresult"
	"example.io/coredump/pkg/util/safetext"
	"example.io/coredump/pkg/util/words"
)

// maxLine is the maximum length of a line that quotes an error.
const maxLine = 1000

// adminOperation is the common part of the operations besides a prune. They apply no rule, deliver
// no metrics, and print sentences instead of a log. The last line is the message of the result.
type adminOperation struct {
	*App
	*options
	result gcresult.Result
	// sentences describe what the operation has done, and reported what needs attention.
	sentences, reported []string
}

// addMessage adds a sentence to the message.
func (e *adminOperation) addMessage(format string, args ...any) {
	e.sentences = append(e.sentences, fmt.Sprintf(format, args...))
}

// addChange is addMessage for a change of the store. After a dry run, the user can then proceed.
func (e *adminOperation) addChange(format string, args ...any) {
	e.addMessage(format, args...)
	e.result.Proceed = e.dryRun
}

// reportProblem prints a problem of one value. The operation continues, and exits with 1.
func (e *adminOperation) reportProblem(format string, args ...any) {
	line := safetext.Line(fmt.Sprintf(format, args...), maxLine)
	e.reported = append(e.reported, line)
	fmt.Fprintln(e.Err, line)
}

// tense returns the first text in a dry run, and otherwise the second.
func (e *adminOperation) tense(would, did string) string {
	if e.dryRun {
		return would
	}
	return did
}

func (e *adminOperation) finish(ctx context.Context, err error) outcome {
	code := exitDone
	switch {
	case err != nil:
		message := failureMessage(err) + " Repeat the command."
		fmt.Fprintln(e.Err, message)
		e.result.Message, e.result.Proceed, e.result.Confirm = message, false, ""
		return outcome{e.result, failureCode(ctx)}
	case len(e.reported) == 1 && len(e.sentences) == 0:
		e.result.Message = e.reported[0]
		return outcome{e.result, exitIncomplete}
	case len(e.reported) > 0:
		if len(e.sentences) == 0 {
			e.addMessage("%s", e.reported[0])
		}
		e.addMessage("The log describes %s.", words.Count(len(e.reported), "problem"))
		code = exitIncomplete
	}
	if e.result.Confirm != "" {
		printCode(e.Out, e.result.Confirm)
	}
	if e.result.Message = strings.Join(e.sentences, " "); e.result.Message != "" {
		fmt.Fprintln(e.Out, e.result.Message)
	}
	return outcome{e.result, code}
}

func failureMessage(err error) string {
	return "Failed to finish: " + safetext.Line(err.Error(), maxLine) + "."
}

// enumerate returns the first few names, for a sentence.
func enumerate(names []string) string { return strings.Join(words.Some(names, 10), ", ") }

func itsOrTheir(n int) string {
	if n == 1 {
		return "its"
	}
	return "their"
}

// forEachName calls do for the data of each name among ids. It prints the values without data, and
// reports a problem if no value has any.
func (e *adminOperation) forEachName(ctx context.Context, bucket storage.Bucket, ids []retention.NamespaceID, do func(*retention.NamespaceData) error) error {
	empty := 0
	for data, err := range retention.FindNamespaces(ctx, bucket, ids) {
		if err != nil {
			return err
		}
		for _, uid := range data.WithoutData {
			fmt.Fprintf(e.Err, "Skipped %s/%s: it has no data.\n", data.Name, uid)
		}
		empty += len(data.WithoutData)
		if err := do(data); err != nil {
			return err
		}
	}
	if empty > 0 && empty == len(ids) {
		e.reportProblem("No named UID has data. See %s.", label("list"))
	}
	return nil
}

// notifyWatches lets the watches of the API follow a change earlier.
func (e *adminOperation) notifyWatches(ctx context.Context, bucket storage.Bucket) {
	if !e.dryRun {
		_ = journal.Clear(ctx, bucket) // otherwise the next prune does
	}
}
