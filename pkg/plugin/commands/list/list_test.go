// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestList(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Expect(0, []string{"No core dumps or recent crashes in namespace shop."}, "list")
	old := c.Dump("checkout", 48*time.Hour, make([]byte, 5000)).Name
	young := c.Dump("api", time.Hour, make([]byte, 10)).Name
	c.Expect(0, []string{"NAME ", "EXECUTABLE", "server", "SIGSEGV", "4.9Ki"}, "list")
	if out := c.Out.String(); strings.Index(out, old) > strings.Index(out, young) ||
		strings.Contains(out, "NAMESPACE") {
		t.Errorf("not sorted by time, or with a namespace:\n%s", out)
	}
	c.Expect(0, []string{"NAMESPACE", "shop "}, "list", "-A", "--sort-by=size")
	if out := c.Out.String(); strings.Index(out, old) < strings.Index(out, young) {
		t.Errorf("not sorted by size:\n%s", out)
	}
	c.Expect(0, []string{young}, "list", "--since=1d", "-o", "name")
	if strings.Contains(c.Out.String(), old) {
		t.Errorf("contains old dumps:\n%s", c.Out.String())
	}
	c.Expect(0, []string{old, "NODE", "node-1"}, "list", "--field-selector=spec.podName=checkout", "-o", "wide")
	for _, filter := range []string{"--since=1m", "--field-selector=spec.podName=cart"} {
		c.Expect(0, []string{"No matching core dumps or recent crashes in namespace shop."}, "list", filter)
	}
	c.Expect(0, []string{`"kind": "List"`, old}, "list", "-o", "json")
	c.Expect(0, []string{"kind: List", young}, "list", "-o", "yaml")
}

// Programs pass single items to kubectl, which requires their kind.
func TestListedItemsHaveKinds(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core"))
	c.Expect(0, nil, "list", "-o", "json")
	var list v1alpha1.CoreDumpList
	if err := json.Unmarshal(c.Out.Bytes(), &list); err != nil || len(list.Items) != 1 {
		t.Fatalf("%d items, %v", len(list.Items), err)
	}
	if got := list.Items[0].GroupVersionKind(); got != v1alpha1.SchemeGroupVersion.WithKind("CoreDump") {
		t.Errorf("got an item of the kind %q", got)
	}
}

// Stack traces are most of the size of a list, and a table does not contain them.
func TestOnlyMachineReadableListsRequestStacks(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core"))
	var stacks []string
	c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/coredumps") || strings.HasSuffix(r.URL.Path, "/podcrashes") {
			stacks = append(stacks, r.URL.Query().Get("stacks"))
		}
		return false
	}
	for output, want := range map[string][]string{"wide": {"false", "false"}, "name": {"false", "false"}, "json": {"true", "true"}} {
		stacks = nil
		c.Expect(0, []string{"checkout"}, "list", "-o", output)
		if !slices.Equal(stacks, want) {
			t.Errorf("list -o %s: stacks=%q, want %q", output, stacks, want)
		}
	}
}

func TestListOfOnePodOrDump(t *testing.T) {
	c := clustertest.New(t, Command)
	older := c.Dump("checkout", 2*time.Hour, []byte("core")).Name
	newer := c.Dump("checkout", time.Hour, []byte("core")).Name
	c.Dump("api", time.Hour, []byte("core"))
	for arg, want := range map[string]string{
		"checkout": older + "\n" + newer + "\n", "pod/checkout": older + "\n" + newer + "\n", newer: newer + "\n",
	} {
		c.Expect(0, nil, "list", arg, "-o", "name", "--field-selector=spec.signal=SIGSEGV")
		if got := c.Out.String(); got != want {
			t.Errorf("list %s: got %q, want %q", arg, got, want)
		}
	}
	c.Expect(0, []string{"No core dumps or recent crashes of cart in namespace shop."}, "list", "cart")
	c.Expect(2, []string{`invalid name "Checkout": specify a pod in lowercase letters`}, "list", "Checkout")
	c.Expect(2, []string{"2 arguments: specify one pod, crash, crash group or workload"}, "list", "checkout", "api")
}

func TestListShowsCrashesWithoutACore(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("api", 30*24*time.Hour, make([]byte, 5000))
	c.Crash("checkout", time.Minute, clustertest.Pending)
	c.Crash("cart", 8*24*time.Hour, clustertest.Limited)
	rows := func(args ...string) (rows []string) {
		t.Helper()
		c.Expect(0, nil, args...)
		for row := range strings.Lines(c.Out.String()) {
			rows = append(rows, strings.Join(strings.Fields(row), " "))
		}
		return rows[1:]
	}
	if got := rows("list"); len(got) != 2 || !strings.Contains(got[0], "4.9Ki") || !strings.Contains(got[1], "pending") {
		t.Errorf("got %q, want the dump and the recent crash", got)
	}
	if got := rows("list", "--since=9d"); len(got) != 2 || !strings.Contains(got[0], "none: rate-limit") {
		t.Errorf("got %q, want the crashes since then", got)
	}
	if got := rows("list", "cart", "--since=9d"); len(got) != 1 {
		t.Errorf("got %q, want the crash of the pod", got)
	}
}

// A pod that crashes all the time has one row without a core, and not one for each report of its
// node.
func TestListMergesRepeats(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", 5*time.Hour, []byte("core"))
	for hours := range 4 {
		crash := c.Crash("checkout", time.Duration(4-hours)*time.Hour, clustertest.Limited)
		crash.Status.Repeats = &v1alpha1.CrashRepeats{Count: 9, LastTime: metav1.NewTime(crash.Spec.Process.Time.Add(10 * time.Minute))}
	}
	last := c.Crashes[3].Name
	other := c.Crash("checkout", 30*time.Minute, clustertest.Limited)
	other.Status.Summary.Frames[0].Line++
	c.Expect(0, []string{last, other.Name}, "list")
	if rows := strings.Count(c.Out.String(), "checkout.app."); rows != 3 {
		t.Errorf("%d rows, want the dump and both stacks:\n%s", rows, &c.Out)
	}
	c.Expect(0, []string{" 5h\n", " 50m (x40)\n", " 30m\n"}, "list")
	c.Expect(0, []string{" 50m   node-1   40 "}, "list", "-o", "wide")
	c.Expect(0, []string{" 41 ", " 4h "}, "list", "--group")
}

// The main threads are equal, but the snapshots are no repeats.
func TestListShowsHangsOfSnapshots(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Deadlock("checkout", "transfer", time.Minute)
	c.Deadlock("checkout", "audit", time.Hour)
	c.Expect(0, []string{"Deadlock in transfer (bank.cc:31)", "Deadlock in audit (bank.cc:31)"}, "list")
}
