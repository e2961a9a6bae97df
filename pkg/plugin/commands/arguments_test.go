// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestNamesInTheFormatOfKubectl(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	for _, name := range []string{"checkout", "pod/checkout", "pods/checkout",
		"coredumpendpoint.coredump.example.io/checkout", d.Name, "coredump/" + d.Name,
		"coredump.coredump.example.io/" + d.Name} {
		c.Expect(0, []string{d.Name}, "info", name)
		c.Expect(0, []string{"100%"}, "download", name, "-o", t.TempDir())
	}
	c.Expect(2, []string{"invalid name"}, "info", "service/checkout")
	c.Expect(2, []string{"invalid name"}, "info", "coredump/checkout")
	c.Expect(4, []string{"no pod, workload or stored crash is named"}, "info", "pod/"+d.Name)
}

func TestIncompleteCommandLines(t *testing.T) {
	c := clustertest.New(t, Command)
	for _, command := range []string{"download", "debug"} {
		c.Expect(2, []string{"error: specify a pod, a crash, a crash group, a workload or --selector; `kubectl coredump list` shows the crashes\n"}, command)
	}
	c.Expect(2, []string{`unknown command "dowload". Did you mean download?`}, "dowload", "x")
	c.Expect(2, []string{`unknown command "nonsense"` + "\n"}, "nonsense")
}

func TestCompletion(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	c.Dump("api", time.Hour, []byte("core"))
	c.Dumps = append(c.Dumps, v1alpha1.CoreDump{})
	c.Dumps[2].Name = "checkout.$(reboot).x"
	crash := c.Crash("checkout", time.Minute, v1alpha1.CoreStatus{State: v1alpha1.CorePending})
	const pod, signal = "checkout\tthe newest dump of this pod\n", "\tSIGSEGV 2026-11-21T0"
	for command, names := range map[string][]string{
		"info": {d.Name, crash.Name}, "list": {d.Name, crash.Name}, "download --wait": {d.Name, crash.Name}, "download": {d.Name}, "debug": {d.Name},
	} {
		c.Run(append(append([]string{"__complete"}, strings.Fields(command)...), "che")...)
		got, ok := strings.CutPrefix(c.Out.String(), pod)
		for _, name := range names {
			ok = ok && strings.Contains(got, name+signal)
		}
		if !ok || strings.Count(got, "\n") != len(names)+1 || !strings.HasSuffix(got, "\n:4\n") {
			t.Errorf("completion of %s = %q, want the pod, then %q with their signal, then :4", command, &c.Out, names)
		}
	}
}

func TestCompletionOfGroupsAndWorkloads(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	c.Group("checkout-1", "parse", 576, time.Hour)
	c.Group("$(reboot)", "parse", 576, time.Hour)
	for _, test := range [][]string{
		{"group/checkout-1\tSIGSEGV in parse (http.c:212)\n:4\n", "info", "group/"},
		{"deployment/checkout\n:4\n", "gate", "dep"},
		{"deployment/checkout\n:4\n", "debug", "dep"},
	} {
		c.Run(append([]string{"__complete"}, test[1:]...)...)
		if got := c.Out.String(); got != test[0] {
			t.Errorf("%v: %q, want %q", test[1:], got, test[0])
		}
	}
}

func TestCompletionOffersAWorkloadWithoutCrashes(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	for prefix, kind := range map[string]string{"": "deployment", "deploy/": "deploy", "deployments.apps/ch": "deployments.apps"} {
		c.Expect(0, []string{kind + "/checkout\n"}, "__complete", "info", prefix)
	}
}

func TestInvalidCommandLines(t *testing.T) {
	c := clustertest.New(t, Command)
	for _, args := range [][]string{
		{"download"}, {"download", "a", "b"}, {"list", "--bogus"}, {"list", "--sort-by=x"}, {"list", "-o", "x"},
		{"list", "--since=-1h"}, {"list", "-l", "a=b=c"}, {"list", "--field-selector=spec.podName"}, {"info", "x", "-o", "x"}, {"download", "x", "--latest=-1"}, {"download", "x", "--parallel=0"},
		{"debug", "x", "--executable=a", "--debugger-image=b"}, {"debug", "x", "y", "--executable=a"},
		{"debug", "x", "--debugger=ed", "--executable=a"}, {"debug", "x", "--debugger-image=b", "--image-access=x"}, {"debug", "x", "--wait=0s"},
	} {
		c.Expect(2, []string{"See kubectl coredump " + args[0] + " --help."}, args...)
	}
	c.Expect(2, []string{"See kubectl coredump --help."}, "bogus")
}

// A server answers that there are no dumps, or that a permission is missing.
func TestInvalidNamespaceIsExplained(t *testing.T) {
	c := clustertest.New(t, Command)
	for _, args := range [][]string{{"list"}, {"info", "checkout"}, {"download", "checkout"}, {"debug", "checkout"}} {
		c.Expect(2, []string{`invalid namespace "SHOP": must be at most 63 lowercase letters, digits and '-'`}, append(args, "--namespace=SHOP")...)
	}
	c.Expect(0, []string{"No core dumps or recent crashes in any namespace."}, "list", "-A", "--namespace=SHOP")
}
