// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestEmptyListOfDumpsSaysHowToGetTheCrashes(t *testing.T) {
	for _, format := range []string{"json", "yaml", "name", "jsonpath={.items[*].metadata.name}", "custom-columns=N:.metadata.name"} {
		for _, age := range []time.Duration{time.Hour, 20 * 24 * time.Hour} {
			c := clustertest.New(t, Command)
			args := []string{"list", "checkout", "-o", format}
			c.Expect(0, nil, args...)
			empty := c.Out.String()
			name := c.Crash("checkout", age, clustertest.Limited).Name
			c.Expect(0, []string{"There are crashes without a core dump"}, args...)
			if got := c.Out.String(); got != empty {
				t.Errorf("%q prints %q, want %q as without crashes", args, got, empty)
			}
			_, flags, _ := strings.Cut(strings.TrimSuffix(c.Err.String(), ".\n"), "To list them, add ")
			c.Expect(0, []string{name}, append(args, strings.Fields(flags)...)...)
		}
	}
}

func TestListOfDumpsHasNoNoteAboutOtherCrashes(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Crash("checkout", time.Hour, clustertest.Limited)
	c.Dump("api", time.Hour, []byte("core"))
	for _, arg := range []string{"cart", "api", "--since=1m"} {
		c.Expect(0, nil, "list", arg, "-o", "json")
		if got := c.Err.String(); got != "" {
			t.Errorf("list %s -o json prints %q on standard error, want nothing", arg, got)
		}
	}
}
