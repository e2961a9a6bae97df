// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
)

func TestListGroups(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Expect(0, []string{"No crashes in namespace shop."}, "list", "--group")
	c.RollOut(3)
	c.Group("checkout-1", "parse", 576, time.Hour)
	c.Group("checkout-2", "render", 3, time.Minute)
	c.Group("checkout-3", "login", 20, 48*time.Hour)
	names := func(args ...string) string {
		t.Helper()
		c.Expect(0, nil, append([]string{"list", "--group", "-o", "name"}, args...)...)
		return strings.Join(strings.Fields(c.Out.String()), " ")
	}
	for args, want := range map[string]string{
		"--sort-by=time":                        "group/checkout-2 group/checkout-1 group/checkout-3",
		"--sort-by=count":                       "group/checkout-1 group/checkout-3 group/checkout-2",
		"--sort-by=name":                        "group/checkout-1 group/checkout-2 group/checkout-3",
		"--sort-by=size":                        "group/checkout-2 group/checkout-1 group/checkout-3",
		"--since=1d":                            "group/checkout-2 group/checkout-1",
		"--field-selector=spec.signature=parse": "group/checkout-1",
	} {
		if got := names(args); got != want {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
	c.Expect(0, []string{"NAME", "parse (http.c:212)", "576", "60s    active", "60m    quiet"}, "list", "--group")
	c.Expect(0, []string{"NAMESPACE", "deployment/checkout", "NODES"}, "list", "--group", "-A", "-o", "wide")
	c.Expect(0, []string{`"kind": "CrashGroupList"`, `"count": 576`}, "list", "--group", "-o", "json")
	c.Expect(0, []string{"kind: CrashGroupList"}, "list", "--group", "-o", "yaml")
	c.Expect(0, []string{"No matching crashes in namespace shop."}, "list", "--group", "--since=1s")
	c.Expect(2, []string{"--sort-by must be one of count, name, pod, size, time"}, "list", "--group", "--sort-by=age")
}

// Some selectors exist only for crashes.
func TestListGroupsOfAPod(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Group("checkout-1", "parse", 576, time.Hour)
	c.Crash("checkout-7d9c5b", time.Minute, clustertest.Limited)
	c.Crash("cart-0", time.Minute, clustertest.Limited)
	for _, args := range [][]string{{"checkout-7d9c5b"}, {"--field-selector=spec.podName=checkout-7d9c5b"}} {
		c.Expect(0, []string{"pod/checkout-7d9c5b"}, append([]string{"list", "--group", "-o", "wide"}, args...)...)
		if rows := strings.Count(c.Out.String(), "\n"); rows != 2 {
			t.Errorf("%v: %d rows:\n%s", args, rows, &c.Out)
		}
	}
}

// A known bug must not look new because the pod or the version is new.
func TestSomeCrashesOfAGroupHaveItsHistory(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	c.CrashVersion("checkout-v1-a", "v1", 20*24*time.Hour)
	c.CrashVersion("checkout-v2-a", "v2", time.Minute)
	for _, name := range []string{"checkout-v2-a", "rs/checkout-v2", "--selector=pod-template-hash=v2"} {
		c.Expect(0, []string{"1 active for 20 days"}, "list", name, "--group", "--facts", "-o", "jsonpath={.items[*]['status.count', 'facts.state', 'facts.history']}")
		c.Expect(0, []string{"2026-11-01T04:20:00Z"}, "list", name, "--group", "-o", "jsonpath={.items[*].status.firstTime}")
	}
}

func TestKindOfAReplicaSetIsOptional(t *testing.T) {
	c := clustertest.New(t, Command)
	c.CrashVersion("checkout-v1-a", "v1", time.Hour)
	c.CrashVersion("checkout-v2-a", "v2", time.Minute)
	c.Expect(0, []string{"[checkout-v1-a]"}, "list", "checkout-v1", "--facts", "-o", "jsonpath=[{.items[*].spec.podName}]")
}

func TestGroupsFitIfVersionsAreCommits(t *testing.T) {
	c := clustertest.New(t, Command)
	g := c.Group("checkout-0123456789", "parse_header", 3, time.Minute)
	g.Spec.Workload = "cronjob/checkout"
	g.Status.FirstTime = g.Status.LastTime
	g.Status.Versions[0].Version = "3f1c9a7be042d5a6c8e1b0f79d24a6c3e58b7d10"
	c.Expect(0, []string{g.Status.Versions[0].Version}, "list", "--group")
	c.TerminalWidth = 120
	c.Expect(0, []string{"parse_header (http.c:212)", "new, only in 3f1c9a7b...\n"}, "list", "--group")
	c.Expect(0, []string{g.Status.Versions[0].Version}, "list", "--group", "-o", "wide")
}

func TestWrongNameLeadsToAllGroups(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Group("checkout-1", "parse", 576, time.Hour)
	for _, name := range []string{"check", "sts/checkout", "group/checkout-2"} {
		c.Expect(0, []string{"No crashes of ", " kubectl coredump list --group -n shop\n"}, "list", name, "--group")
		if c.Out.Len() > 0 {
			t.Errorf("list %s prints %q, want nothing on standard output", name, &c.Out)
		}
	}
}
