// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
)

// afterIncident is a cluster after the pods of deployment/quotes have crashed, and were deleted.
type afterIncident struct {
	*clustertest.Cluster
	dumps []string // of the pods quotes-v2-0 to quotes-v2-3, newest first
	// crash is newer, from pod quotes-v2-x, and has no core. other is the newest dump, of pod cart.
	crash, other, group string
}

func newAfterIncident(t *testing.T) afterIncident {
	t.Helper()
	c := afterIncident{Cluster: clustertest.New(t, Command)}
	owner := &v1alpha1.OwnerReference{Kind: "ReplicaSet", Name: "quotes-v2"}
	labels := map[string]string{"app": "quotes", "pod-template-hash": "v2"}
	summary := &v1alpha1.CrashSummary{} // of which lists omit frames that identify the group
	for _, function := range []string{"get", "at", "find", "convert", "main"} {
		summary.Frames = append(summary.Frames, v1alpha1.CrashFrame{Function: function, File: "quotes.cc", Line: 7})
	}
	for i := range 4 {
		d := c.Dump(fmt.Sprint("quotes-v2-", i), time.Duration(i+1)*time.Hour, []byte("core"))
		d.Spec.Owner = owner
		d.Labels = labels
		d.Status.Summary = summary
		c.dumps = append(c.dumps, d.Name)
	}
	c.other = c.Dump("cart", time.Second, []byte("core")).Name
	crash := c.Crash("quotes-v2-x", time.Minute, clustertest.Limited)
	crash.Spec.Owner = owner
	crash.Labels = labels
	crash.Status.Summary = summary
	c.crash = crash.Name
	c.group = crashgroup.Name(crash)
	c.GroupOf(crash).Labels = map[string]string{"app": "quotes"}
	c.Group("checkout-1", "parse", 1, time.Hour)
	return c
}

// expectNames runs a command that must print exactly these words.
func (c afterIncident) expectNames(want []string, args ...string) {
	c.Helper()
	c.Expect(0, nil, args...)
	if got := strings.Fields(c.Out.String()); !slices.Equal(got, want) {
		c.Errorf("%v: got %q, want %q", args, got, want)
	}
}

func TestAllCommandsAcceptAllNames(t *testing.T) {
	c := newAfterIncident(t)
	oldestFirst := slices.Clone(c.dumps)
	slices.Reverse(oldestFirst)
	groups := []string{"group/" + c.group, c.group, "crashgroup.coredump.example.io/" + c.group}
	for _, name := range append(groups, "quotes", "deploy/quotes", "deployment.apps/quotes", "rs/quotes-v2", "--selector=app=quotes") {
		c.expectNames(oldestFirst, "list", name, "-o", "name", "--field-selector=status.core.state=Stored")
		c.expectNames(append(oldestFirst, c.crash), "list", name, "-o", "name", "-A")
		c.expectNames(append(oldestFirst, c.crash), "list", name, "-o", "name", "--facts")
		c.expectNames([]string{"group/" + c.group}, "list", name, "-o", "name", "--group")
		c.Expect(0, []string{c.dumps[0] + ": 4", "crashed again, but " + c.crash + " has no core"}, "download", name, "-o", t.TempDir())
		c.Expect(0, []string{"convert;find;at;get"}, "report", name, "-o", "folded")
		first := c.crash
		if slices.Contains(groups, name) {
			first = c.group
		}
		if c.Expect(0, []string{"deployment/quotes", "group/" + c.group}, "info", "--all", name); !strings.HasPrefix(c.Out.String(), first+"\n") {
			t.Errorf("info %s: want the details of %s, got\n%s", name, first, &c.Out)
		}
		c.Denied["create pods"] = true // after it has found the dump
		c.Expect(3, []string{"cannot create pods"}, "debug", name, "--debugger-image=gdb", "--", "-batch")
	}
	c.Expect(4, []string{"selector app=none in namespace shop has no recorded crashes"}, "info", "-l", "app=none")
	for _, args := range [][]string{{"download", ""}, {"download", "-l", " "}, {"info", "deploy/"}, {"info", "/quotes"}, {"info", "group/$(x)"}, {"info", "svc/quotes"}} {
		c.Expect(2, nil, args...)
	}
}

func TestGateChecksTheWorkloadOfAnyName(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	c.CrashVersion("checkout-v2-a", "v2", time.Minute)
	group := c.GroupOf(&c.Crashes[0]).Name
	code := c.Run("gate", "deployment/checkout")
	want := c.Out.String()
	for _, name := range []string{"checkout", group, "checkout-v2-a", c.Crashes[0].Name} {
		if got := c.Run("gate", name); got != code || c.Out.String() != want || want == "" {
			t.Errorf("gate %s exits with %d and prints %q %q, want %d and %q", name, got, &c.Out, &c.Err, code, want)
		}
	}
	c.Expect(2, []string{"stored crash is named cart"}, "gate", "cart")
}

func TestGateChecksTheWorkloadOfASelector(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	c.CrashVersion("checkout-v2-a", "v2", time.Minute)
	pod := func(kind, owner string) {
		c.Pods[owner+"-a"] = &corev1.Pod{
			Name: owner + "-a", Labels: map[string]string{"app": "checkout", "pod-template-hash": "v2"},
			OwnerReferences: []metav1.OwnerReference{{Kind: kind, Name: owner, Controller: new(true)}}}
	}
	pod("Job", "migrate")
	c.Expect(4, []string{"matches selector app=checkout"}, "gate", "-l", "app=checkout")
	pod("ReplicaSet", "checkout-v2")
	c.Expect(8, []string{"1 of 3 new pods crashes in parse"}, "gate", "-l", "app=checkout")
	pod("StatefulSet", "db")
	c.Expect(2, []string{"ambiguous: specify deployment/checkout or statefulset/db"}, "gate", "-l", "app=checkout")
	c.Expect(2, []string{"--selector must contain labels"}, "gate", "-l", "app in")
	c.Expect(2, []string{"specify one workload"}, "gate", "-l", " ")
	c.Expect(2, []string{"specify one workload"}, "gate", "-l", "app=checkout", "checkout")
}

func TestANameThatIsAPodMeansThePod(t *testing.T) {
	c := newAfterIncident(t)
	c.Expect(4, []string{"is named pod/quotes"}, "info", "pod/quotes")
	c.Pods["quotes"] = &corev1.Pod{}
	c.Expect(4, []string{"pod quotes in namespace shop has no recorded crashes"}, "info", "quotes")
	delete(c.Pods, "quotes")
	c.expectNames([]string{c.Dump("quotes", time.Hour, []byte("core")).Name}, "list", "quotes", "-o", "name")
}

func TestOtherKindsOfWorkloads(t *testing.T) {
	c := newAfterIncident(t)
	for name, owner := range map[string]v1alpha1.OwnerReference{
		"cloneset/quotes": {Kind: "CloneSet", Name: "quotes"}, "cj/night": {Kind: "Job", Name: "night-29000000"},
		"job/day-29000000": {Kind: "Job", Name: "day-29000000"}, "job/once": {Kind: "Job", Name: "once"},
	} {
		d := c.Dump(owner.Name+"-x", time.Hour, []byte("core"))
		d.Spec.Owner = &owner
		c.GroupOf(d.PodCrash())
		c.expectNames([]string{d.Name}, "list", name, "-o", "name")
	}
	c.Expect(2, []string{"quotes is ambiguous: specify cloneset/quotes or deployment/quotes"}, "download", "quotes")
}

func TestAPodWithoutACoreNamesTheDumpsOfItsGroup(t *testing.T) {
	c := newAfterIncident(t)
	dumps := "Its crash group has 4 dumps with the same cause:\n  " + strings.Join(c.dumps, "\n  ") + "\n"
	for _, verb := range []string{"debug", "download"} {
		command := "run kubectl coredump " + verb + " group/" + c.group + " -n shop\n"
		c.Expect(4, []string{c.crash + " has no core", dumps, command}, verb, "quotes-v2-x")
	}
}

func TestCompletionOfNamespacesAndContexts(t *testing.T) {
	c := clustertest.New(t, Command) // does not serve namespaces
	path := kubeconfig(t, c.HTTP.URL)
	for _, test := range [][]string{{"prod\ntest\n:4\n", "--context", ""}, {"prod\n:4\n", "x", "--context=p"}, {"shop\n:4\n", "-n", ""}} {
		c.Run(append([]string{"__complete", "info", "--kubeconfig", path}, test[1:]...)...)
		if got := c.Out.String(); got != test[0] {
			t.Errorf("%v: got %q, want %q", test[1:], got, test[0])
		}
	}
}

func TestDownloadAcceptsSeveralNamesOfKubectlGet(t *testing.T) {
	c := clustertest.New(t, Command)
	first := "coredump.coredump.example.io/" + c.Dump("pay", time.Hour, []byte("core")).Name
	second := c.Dump("cart", time.Hour, []byte("core")).Name
	c.Expect(2, nil, "download", first, "pod/"+second, "-o", c.Dir)
	if c.Expect(0, nil, "download", first, "podcrash.coredump.example.io/"+second, "-o", c.Dir); len(c.Files()) != 2 {
		t.Errorf("download writes %q, want both cores", c.Files())
	}
}

func TestAllCommandsSayThatANameIsUnknown(t *testing.T) {
	const unknown = "no pod, workload or stored crash is named "
	commands := map[string]int{
		"info": 4, "info -o json": 4, "report": 4, "report -o folded": 4, "logs": 4, "download": 4,
		"debug --debugger-image=gdb": 4, "compare": 4, "snapshot": 4, "list": 0, "list --group": 0,
	}
	c := newAfterIncident(t)
	c.RollOut(0)
	for command, code := range commands {
		for _, name := range []string{"qoutes", "deploy/cart"} {
			c.Expect(code, []string{unknown + name + " in namespace shop\n", "list --group -n shop"}, append(strings.Fields(command), name)...)
		}
		for _, name := range []string{"deploy/checkout", "quotes-v2-x"} {
			c.Run(append(strings.Fields(command), name)...)
			expectWithout(c.Cluster, unknown)
		}
	}
	c.Expect(4, []string{unknown}, "ui", "qoutes")
	c.Expect(2, []string{unknown}, "gate", "qoutes")
	c.Expect(4, []string{unknown}, "gate", "deploy/cart")
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		denied := strings.HasSuffix(r.URL.Path, "/deployments")
		if denied {
			w.WriteHeader(http.StatusForbidden)
		}
		return denied
	}
	c.Expect(4, []string{"deployment/cart in namespace shop has no core dumps", "list --group -n shop"}, "download", "deploy/cart")
}
