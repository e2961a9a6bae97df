// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// TestListsOmitNoCrash has a dump without a record, as after an import, and a crash without a dump.
func TestListsOmitNoCrash(t *testing.T) {
	t.Parallel()
	f := &shared
	ns := f.namespace(t, "lists")
	alice := f.user(t, "lists-alice", ns, "coredump-downloader")
	dump := f.newCrash(t, ns, time.Now().Add(-time.Hour))
	f.storeDump(t, dump, "ready\n")
	pending := f.newCrash(t, ns, time.Now())
	f.storeCrash(t, pending)
	dir := t.TempDir()

	const onlyDumps = "--field-selector=status.core.state=Stored"
	for selector, want := range map[string]string{"--field-selector=": "List CoreDump PodCrash", onlyDumps: "List CoreDump"} {
		if got, _ := f.runPlugin(t, 0, alice, dir, "list", "-n", ns, selector, "-o", "jsonpath={.kind} {.items[*].kind}"); got != want {
			t.Errorf("list %s prints %q, want %q", selector, got, want)
		}
	}
	out, err := f.kubectl(t, alice, "get", "crashes", "-n", ns, "-o", "name")
	for _, want := range []string{"coredump.coredump.example.io/" + dump.Name, "podcrash.coredump.example.io/" + pending.Name} {
		if err != nil || !slices.Contains(strings.Fields(out), want) {
			t.Errorf("kubectl get crashes prints %q, %v; want %s", out, err, want)
		}
	}
	names, _ := f.runPlugin(t, 0, alice, dir, "list", "-n", ns, "-o", "name")
	saved, errs := f.runPlugin(t, 4, alice, dir, append([]string{"download", "-n", ns}, strings.Fields(names)...)...)
	contains(t, saved, ".core\n")
	contains(t, errs, pending.Name+" is not uploaded yet")

	const columns = "-ocustom-columns=KIND:.kind,NAME:.metadata.name"
	crashes := follow(t, f.pluginCommand(t.Context(), alice, dir, "list", "-n", ns, "-w", "--no-headers", columns))
	dumps := follow(t, f.pluginCommand(t.Context(), alice, dir, "list", "-n", ns, "-w", "--no-headers", columns, onlyDumps))
	crashes("CoreDump", dump.Name)
	crashes("PodCrash", pending.Name)
	dumps("CoreDump", dump.Name)
	f.storeDump(t, pending, "ready\n")
	crashes("PodCrash", pending.Name)
	dumps("CoreDump", pending.Name)
}
