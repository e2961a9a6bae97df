// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corpus

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// Updating reports whether the files in testdata are to be rewritten.
func Updating() bool { return os.Getenv("E2E_UPDATE") != "" }

// Check fails the test for each grade that is worse than in the file, and for each cause that the
// file lacks. If Updating and no grade is worse, it adds or replaces the rows in the file instead.
func (t Table) Check(test testing.TB, path string) {
	test.Helper()
	text, err := os.ReadFile(path)
	if !errors.Is(err, fs.ErrNotExist) {
		required.NoError(test, err)
	}
	reached := parseTable(string(text))
	var faults []string
	for _, r := range t {
		switch i := slices.IndexFunc(reached, r.sameCause); {
		case i >= 0:
			faults = append(faults, r.newFaults(reached[i])...)
			reached[i] = r
		case Updating():
			reached = append(reached, r)
		default:
			test.Errorf("%s lacks %s/%s; E2E_UPDATE=1 adds it", path, r.Scenario, r.Cause)
		}
	}
	for _, fault := range faults {
		test.Errorf("worse than in %s: %s", path, fault)
	}
	if Updating() && faults == nil {
		required.NoError(test, os.WriteFile(path, []byte(reached.String()), 0o644))
	}
}

func (r Row) sameCause(o Row) bool { return r.Scenario == o.Scenario && r.Cause == o.Cause }

// newFaults describes the grades that are worse than before.
func (r Row) newFaults(before Row) (faults []string) {
	add := func(column, grade string) {
		faults = append(faults, fmt.Sprintf("the %s of %s/%s is %s: %s", column, r.Scenario, r.Cause, grade, r.Sentence))
	}
	if isWorse(r.Error, before.Error) {
		add("error", r.Error)
	}
	if isWorse(r.Function, before.Function) {
		add("function", r.Function)
	}
	for _, fault := range []string{merged, split} {
		if strings.Contains(r.Group, fault) && !strings.Contains(before.Group, fault) && before.Group != missing {
			add("group", fault)
		}
	}
	return faults
}
