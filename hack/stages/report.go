// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	slowestTests = 20
	// The failures share allLines, within these limits for each, because CI keeps only the end of a
	// long output.
	allLines, minLines, maxLines = 400, 10, 120
	// maxColumns is the length to which a line of a failure is cut.
	maxColumns = 500
)

// report prints the summary of the stages in dir.
func report(w io.Writer, dir string) error {
	stages, err := load(dir)
	if err != nil {
		return err
	}
	var tests []test
	var failures []failure
	counts := map[string]int{}
	end := stages[0].End
	fmt.Fprintf(w, "\n=== Stages (their logs are in %s)\n%-22s %7s %7s %7s %6s %7s\n", dir,
		"STAGE", "START", "TIME", "CPU", "PASSED", "SKIPPED")
	for _, s := range stages {
		fmt.Fprintf(w, "%-22s %7s %7s %7s %6d %7d", s.Name, minutes(s.Start.Sub(stages[0].Start)), minutes(s.End.Sub(s.Start)),
			minutes(s.CPU), s.Counts["pass"], s.Counts["skip"])
		if len(s.Failures) > 0 {
			fmt.Fprint(w, "  FAILED")
		} else if s.Skipped {
			fmt.Fprint(w, "  SKIPPED, NOT PASSED")
		}
		fmt.Fprintln(w)
		tests = append(tests, s.Tests...)
		for _, f := range s.Failures {
			failures = append(failures, failure{s.Name + ": " + f.Name, f.Lines})
		}
		counts["pass"] += s.Counts["pass"]
		counts["skip"] += s.Counts["skip"]
		if s.End.After(end) {
			end = s.End
		}
	}
	fmt.Fprintf(w, "%-22s %15s\n", "all", minutes(end.Sub(stages[0].Start)))

	fmt.Fprintln(w, "\n=== Slowest tests")
	slices.SortStableFunc(tests, func(a, b test) int { return cmp.Compare(b.Seconds, a.Seconds) })
	for _, t := range tests[:min(len(tests), slowestTests)] {
		fmt.Fprintf(w, "%6.0f s  %s\n", t.Seconds, t.Name)
	}
	for _, f := range failures {
		fmt.Fprintf(w, "\n=== Failed in %s\n", f.Name)
		for _, line := range shorten(f.Lines, min(max(allLines/len(failures), minLines), maxLines)) {
			fmt.Fprintf(w, "%.*s\n", maxColumns, line)
		}
	}
	fmt.Fprintf(w, "\n%d passed, %d failed, %d skipped\n", counts["pass"], len(failures), counts["skip"])
	if len(failures) > 0 {
		return errFailed
	}
	return nil
}

// load returns the stages in dir in the order of their start. There is at least one.
func load(dir string) ([]stage, error) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.json"))
	if len(files) == 0 {
		return nil, fmt.Errorf("%s contains no result of a stage", dir)
	}
	stages := make([]stage, len(files))
	for i, file := range files {
		data, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(data, &stages[i])
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}
	}
	slices.SortFunc(stages, func(a, b stage) int { return a.Start.Compare(b.Start) })
	return stages, nil
}

// minutes returns a text such as "12:05".
func minutes(d time.Duration) string {
	return fmt.Sprintf("%d:%02d", d/time.Minute, d%time.Minute/time.Second)
}

// shorten returns about n lines of a message: its beginning and its end, or the beginning of a
// panic, which precedes the stacks of all goroutines.
func shorten(lines []string, n int) []string {
	if len(lines) <= n {
		return lines
	}
	head := n / 3
	from := len(lines) - (n - head)
	isPanic := func(line string) bool {
		return strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ")
	}
	if i := slices.IndexFunc(lines, isPanic); i >= 0 {
		from = min(from, max(i, head))
	}
	to := from + n - head
	return slices.Concat(lines[:head], omitted(from-head), lines[from:to], omitted(len(lines)-to))
}

func omitted(n int) []string {
	if n == 0 {
		return nil
	}
	return []string{fmt.Sprintf("[%d lines omitted]", n)}
}
