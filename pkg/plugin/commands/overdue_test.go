// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
)

const lostWithNode = "it is lost if node node-1 is gone"

// expectLossAfterAnHour runs commands just before and after the end of the first hour of a pending
// dump, which is now an hour old. Each must name the node only the second time, with the same code.
func expectLossAfterAnHour(c *clustertest.Cluster, codes map[string]int) {
	c.Helper()
	for command, code := range codes {
		c.Elapsed = -time.Minute
		c.Expect(code, nil, strings.Fields(command)...)
		if output := c.Out.String() + c.Err.String(); strings.Contains(output, "is lost") {
			c.Errorf("%s warns of a loss within the first hour, want no warning:\n%s", command, output)
		}
		c.Elapsed = time.Minute
		c.Expect(code, []string{"still not uploaded", lostWithNode}, strings.Fields(command)...)
	}
}

func TestOverdueCoreIsLostIfItsNodeIsGone(t *testing.T) {
	c := clustertest.New(t, Command)
	name := c.Crash("checkout", time.Hour, clustertest.Pending).Name
	expectLossAfterAnHour(c, map[string]int{
		"info checkout":               0,
		"info --all " + name:          0,
		"report checkout":             0,
		"report checkout -o markdown": 0,
		"logs " + name:                4,
		"debug checkout":              4,
		"download checkout -o -":      4,
	})
	c.Expect(0, []string{"\ncore: still not uploaded, 50.0Gi; " + lostWithNode + "\n"}, "info", name)
	c.Expect(0, []string{"pending"}, "list")

	lost := "the core of " + name + " is still not uploaded (50.0Gi); " + lostWithNode + "\n"
	c.Expect(4, []string{"warning: " + lost + "waiting for", "error: " + lost},
		"download", name, "--wait", "--wait-timeout=20ms", "-o", c.Dir)
	c.Dump("checkout", 2*time.Hour, []byte("an earlier crash"))
	c.Expect(0, []string{"crashed again, but " + lost}, "download", "checkout", "-o", c.Dir)
}

func TestOverdueHeapDumpOrFileIsLostIfItsNodeIsGone(t *testing.T) {
	for kind, add := range map[string]func(*clustertest.Cluster) string{
		"heap dump": func(c *clustertest.Cluster) string { return c.HeapDump("orders", time.Hour+time.Second, nil).Name },
		"file": func(c *clustertest.Cluster) string {
			return c.File("orders", "gc.log", time.Hour+time.Second, nil).Name
		},
	} {
		t.Run(kind, func(t *testing.T) {
			c := clustertest.New(t, Command)
			exit := endOrders(c, fullJavaHeap, "")
			group := "group/" + crashgroup.Name(exit)
			name := add(c)
			delayUpload(c)
			expectLossAfterAnHour(c, map[string]int{
				"info " + name: 0, "info orders": 0, "info " + group: 0, "report orders": 0, "download -o - " + name: 4,
			})
		})
	}
}

func TestOverdueCoreWithAnUnusualNodeName(t *testing.T) {
	for node, want := range map[string]string{"": "it is lost if its node is gone", "a\nerror: b\x1b": "it is lost if node a"} {
		c := clustertest.New(t, Command)
		c.Crash("checkout", 2*time.Hour, clustertest.Pending).Spec.NodeName = node
		for command, code := range map[string]int{"info": 0, "debug": 4, "logs": 4} {
			c.Expect(code, []string{want}, command, "checkout")
			if output := c.Out.String() + c.Err.String(); strings.Contains(output, "\nerror: b") {
				t.Errorf("the name of the node begins a line of %s, want it escaped:\n%s", command, output)
			}
		}
	}
}
