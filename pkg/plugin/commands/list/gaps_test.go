// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestSkippedNamespaceIsNamedOnce(t *testing.T) {
	const warning = "warning: skipped namespace big: too many records\n"
	c := clustertest.New(t, Command)
	c.TooLarge = "big"
	c.EmptyPages = true
	onlyWarning := func() {
		t.Helper()
		if c.Err.String() != warning {
			t.Errorf("got %q, want only %q", &c.Err, warning)
		}
	}
	c.Expect(0, nil, "list", "-A")
	onlyWarning()
	c.Expect(1, []string{`"kind": "List"`, warning}, "list", "-A", "-o", "json")
	c.Requests = nil
	watchDuring(c, func() {}, "-A")
	onlyWarning()

	c.GroupOf(c.Crash("cart", time.Minute, clustertest.Limited))
	c.Expect(0, []string{"cart"}, "list", "-A", "--group")
	onlyWarning()
	for _, flags := range []string{"--facts", "--group -o json", "--group -o name", "--facts -o name -w"} {
		c.Expect(1, []string{"cart", warning, "error: the list is incomplete"}, strings.Fields("list -A "+flags)...)
	}
}
