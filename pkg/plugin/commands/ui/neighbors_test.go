// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/pages"
)

func TestCrashLeadsToThePreviousAndTheNextOneOfItsGroup(t *testing.T) {
	c := clustertest.New(t, Command)
	var paths []string // the oldest first
	for _, age := range []time.Duration{3 * time.Hour, 2 * time.Hour, time.Hour} {
		paths = append(paths, pages.CrashPath("shop", c.Exit("pay-0", age, "bye").Name))
	}
	clustertest.Death{Code: 7}.Record(c.Exit("pay-0", 90*time.Minute, "another group"))
	groupOf(c, &c.Crashes[0])
	for i, path := range paths {
		page := pageAt(c, path)
		for label, j := range map[string]int{"Previous crash": i - 1, "Next crash": i + 1} {
			if j < 0 || j == len(paths) {
				if strings.Contains(page, label) {
					t.Errorf("%s has the link %q, want none", path, label)
				}
			} else if got := linkIn(t, page, label); got != paths[j] {
				t.Errorf("%q in %s leads to %s, want %s", label, path, got, paths[j])
			}
		}
	}
	c.Denied["crashgroups"] = true
	if page := pageAt(c, paths[1]); !strings.Contains(page, "exit code 3") {
		t.Errorf("without the group, want the page of the crash:\n%s", page)
	}
}
