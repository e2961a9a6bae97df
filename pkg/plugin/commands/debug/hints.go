// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage/contextarchive"
)

// hintsScript defines the Python function "register", which makes gdb apply each stacktrace.Hint.
//
//go:embed hints.py
var hintsScript string

// hintsTimeout is the time after which gdb starts without the hints.
const hintsTimeout = 15 * time.Second

// unwindOptions returns the options with which gdb finds the callers of code without unwind tables.
func unwindOptions(ctx context.Context, d *dumpfiles.Downloader, dump *v1alpha1.CoreDump, write WriteFunc) ([]string, error) {
	hints, err := readHints(ctx, d, dump)
	if err != nil {
		fmt.Fprintln(d.App.ErrOut, "warning: gdb may show fewer frames than kubectl coredump info, because the crash context cannot be read: "+cli.Message(err))
	}
	switch len(hints) {
	case 0:
		return muslOptions(dump.Status.Summary), nil
	case stacktrace.MaxHints:
		fmt.Fprintln(d.App.ErrOut, "warning: gdb can lack frames of the newest threads, because too many have no unwind tables.")
	}
	content, _ := json.Marshal(hints) // never fails
	file, err := write("hints.json", string(content))
	return []string{"-iex", python(fmt.Sprintf("%sregister(%+q)", hintsScript, file))}, err
}

// readHints returns the hints in the crash context of a dump, if it has any.
func readHints(ctx context.Context, d *dumpfiles.Downloader, dump *v1alpha1.CoreDump) ([]stacktrace.Hint, error) {
	ctx, cancel := context.WithTimeout(ctx, hintsTimeout)
	defer cancel()
	report, err := d.ContextFile(ctx, dump, contextarchive.StacksFile)
	if err != nil {
		return nil, err
	}
	return parseHints(report)
}

// parseHints returns at most stacktrace.MaxHints hints of a report in JSON, which can be empty.
func parseHints(report []byte) ([]stacktrace.Hint, error) {
	if len(report) == 0 {
		return nil, nil
	}
	var r struct {
		Hints [stacktrace.MaxHints]stacktrace.Hint `json:"hints"` // an array limits the memory
	}
	if err := json.Unmarshal(report, &r); err != nil {
		return nil, fmt.Errorf("read %s: %w", contextarchive.StacksFile, err)
	}
	return slices.DeleteFunc(r.Hints[:], func(h stacktrace.Hint) bool { return h.PC == 0 }), nil
}
