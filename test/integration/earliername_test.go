// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/test/corpus"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// For a pod, the plugin of release 21d51f4 computes the names of the groups itself.
func TestGroupNamesOfReleasedPluginAreFound(t *testing.T) {
	f := &shared
	old := *f
	old.bin = released.Programs(t, "21d51f4")
	ns := f.namespace(t, "renamed")
	alice := f.user(t, "renamed-alice", ns, "coredump-viewer")
	stacks, err := corpus.ReadStacks("../corpus/testdata/5eb836a2.jsonl")
	required.NoError(t, err)
	f.storeStacks(t, ns, stacks, time.Now().Add(-2*time.Hour))
	f.storeExits(t, ns, time.Now().Add(-2*time.Hour))

	current := f.served(t, ns).groups
	out, _ := old.runPlugin(t, 0, alice, t.TempDir(), "list", "web-0", "--group", "-o", "name", "-n", ns)
	earlier := slices.DeleteFunc(strings.Fields(strings.ReplaceAll(out, "group/", "")), func(name string) bool { return current[name] > 0 })
	contains(t, strings.Join(earlier, " "), "nightly-x7k2p-", "web-0-")
	found := strings.Fields(f.admin(t, append([]string{"get", "crashgroups", "-n", ns, "-o", "jsonpath={.items[*].metadata.name}"}, earlier...)...))
	if len(found) != len(earlier) {
		t.Fatalf("kubectl get returns the groups %q, want one for each of %q", found, earlier)
	}
	for _, arg := range []string{earlier[0], "group/" + earlier[0]} {
		out, errs := f.runPlugin(t, 0, alice, t.TempDir(), "info", arg, "-n", ns)
		contains(t, out, found[0])
		contains(t, errs, earlier[0]+" is an earlier name of group/"+found[0])
	}
	// The old plugin searches the list of the groups, and never sends the name to the server.
	old.runPlugin(t, 4, alice, t.TempDir(), "info", "group/"+earlier[0], "-n", ns)
	old.runPlugin(t, 0, alice, t.TempDir(), "info", "group/"+found[0], "-n", ns)
}
