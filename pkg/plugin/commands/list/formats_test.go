// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
)

const onlyDumps = "--field-selector=status.core.state=Stored"

var formats = []string{"json", "yaml", "name", "jsonpath={.items[*].metadata.name}", "custom-columns=N:.metadata.name"}

// mixed returns a cluster with a dump, and then equal exits in three pods of a workload.
func mixed(t *testing.T) (c *clustertest.Cluster, dump string, exits []string) {
	c = clustertest.New(t, Command)
	dump = c.Dump("api", time.Hour, []byte("core")).Name
	for i, pod := range []string{"pay-0", "pay-1", "pay-2"} {
		exits = append(exits, c.Exit(pod, time.Duration(3-i)*time.Minute, "FATAL").Name)
	}
	return c, dump, exits
}

// names returns the result of list -o name.
func names(c *clustertest.Cluster, args ...string) []string {
	c.Helper()
	c.Expect(0, nil, append([]string{"list", "-o", "name"}, args...)...)
	return strings.Fields(c.Out.String())
}

func TestEachFormatHasAllCrashes(t *testing.T) {
	c, dump, exits := mixed(t)
	for _, format := range formats {
		if c.Expect(0, append(exits, dump), "list", "-o", format); c.Err.Len() > 0 {
			t.Errorf("list -o %s warns: %s", format, &c.Err)
		}
	}
	c.Expect(0, []string{"v1 List: CoreDump PodCrash PodCrash PodCrash"}, "list", "-o", "jsonpath={.apiVersion} {.kind}: {.items[*].kind}")
	if got, want := names(c, "--facts"), []string{dump, exits[2]}; !slices.Equal(got, want) {
		t.Errorf("list --facts prints %q, want the lines of the table, %q", got, want)
	}
}

func TestItemsAreTheObjectsOfTheAPI(t *testing.T) {
	c, _, _ := mixed(t)
	c.Expect(0, nil, "list", "-o", "json")
	var dumps v1alpha1.CoreDumpList
	required.NoError(t, json.Unmarshal(c.Out.Bytes(), &dumps))
	if got, want := dumps.Items[0].Status.SHA256, c.Dumps[0].Status.SHA256; got != want {
		t.Errorf("the first item has the checksum %q, want %q", got, want)
	}
	if out := c.Out.String(); strings.Contains(out, `"repeats"`) || strings.Contains(out, "FATAL") {
		t.Errorf("list -o json has merged records, or prints a log:\n%s", out)
	}
}

func TestSelectorForTheStateOfTheCore(t *testing.T) {
	c, dump, exits := mixed(t)
	for selector, want := range map[string][]string{
		"status.core.state=Stored":                      {dump},
		"status.core.state!=Missing":                    {dump},
		"status.core.state!=Stored":                     exits,
		"status.core.state=Stored,spec.podName=pay-0":   nil,
		"status.core.state==Missing,spec.podName=pay-0": exits[:1],
	} {
		if got := names(c, "--field-selector="+selector); !slices.Equal(got, want) {
			t.Errorf("%s selects %q, want %q", selector, got, want)
		}
	}
	c.Expect(0, []string{dump}, "list", onlyDumps)
	c.Expect(2, []string{`must be Stored, Pending or Missing, not "stored"`}, "list", "--field-selector=status.core.state=stored")
	c.Expect(1, []string{"not supported"}, "list", "--field-selector=status.core.state=Missing,spec.color=red")
}

func TestRoleWithoutPodCrashesGetsTheDumpsAndOneWarning(t *testing.T) {
	c, dump, _ := mixed(t)
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		refused := strings.HasSuffix(r.URL.Path, "/podcrashes")
		if refused {
			clustertest.Refuse(w, apierrors.NewForbidden(v1alpha1.Resource("podcrashes"), "", errors.New("no")))
		}
		return refused
	}
	const warning = "warning: " + cluster.CrashesForbidden + "\n"
	for _, format := range append(formats, "wide", "") {
		if c.Expect(0, []string{dump}, "list", "-o", format); c.Err.String() != warning {
			t.Errorf("list -o %s prints %q on standard error, want %q", format, &c.Err, warning)
		}
	}
	if watchDuring(c, func() {}, "-o", "name"); c.Err.String() != warning {
		t.Errorf("list --watch prints %q on standard error, want %q", &c.Err, warning)
	}
	if c.Expect(0, []string{dump}, "list", onlyDumps); c.Err.Len() > 0 {
		t.Errorf("a list of dumps warns: %s", &c.Err)
	}
}

func TestWatchOfDumpsReadsNoCrashes(t *testing.T) {
	c, dump, _ := mixed(t)
	want := []string{dump}
	rows := watchDuring(c, func() { want = append(want, c.Dump("cart", time.Second, []byte("core")).Name) }, "-o", "name", onlyDumps)
	if !slices.Equal(rows, want) || count(c, "/podcrashes") > 0 || count(c, "watch=true") == 0 {
		t.Errorf("printed %q, want %q from a watch of coredumps; requests: %q", rows, want, c.Requests)
	}
}

func TestTableMarksATruncatedCore(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("api", time.Hour, make([]byte, 2048))
	d.Status.Truncated = true
	d.Status.TruncatedReason = "the dump exceeds the size limit"
	c.Dump("cart", time.Minute, make([]byte, 1024))
	if c.Expect(0, []string{"2.0Ki (truncated)", "1.0Ki  "}, "list"); strings.Count(c.Out.String(), "truncated") != 1 {
		t.Errorf("want one mark:\n%s", &c.Out)
	}
}
