// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestInfo(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, make([]byte, 100_000))
	d.Status.Summary = &v1alpha1.CrashSummary{Text: "SIGSEGV (address not mapped) at 0x8 in /app/server+0x1f2c",
		BuildID: "93ac61ec", Threads: 14, Thread: 3, Problems: []string{"Python: version 3.99 of Python is not supported"},
		Frames: []v1alpha1.CrashFrame{{Address: "0x55d0", Module: "/app/server", Offset: "0x1f2c"}}}
	d.Spec.Process.UID = new(int64(131073000)) // of a pod with hostUsers: false
	c.Expect(0, []string{d.Name, "User ID:      131073000 on the node", "SIGSEGV (address not mapped)", "Pod:          checkout (UID uid-of-checkout)",
		"14 (thread 3 crashed)", "Incomplete:   Python: version 3.99 of Python is not supported", "#0  ?? from /app/server+0x1f2c",
		"97.7Ki (100000 bytes)", d.Status.SHA256, "(60m ago)", "app=checkout",
		"\nTo see it in the browser, run kubectl coredump ui " + d.Name + " -n shop\n"}, "info", "--all", "checkout")
	c.Expect(0, []string{`"kind": "CoreDump"`}, "info", d.Name, "-o", "json")
	c.Expect(4, []string{"stored crash is named missing"}, "info", "missing")
	c.Expect(4, []string{"not found"}, "info", "missing.app.20261121t031500z-0123456789")
	c.Expect(2, []string{"invalid name"}, "info", "../secret")
	c.Expect(2, []string{`--output must be one of json, yaml, jsonpath=`}, "info", "checkout", "-o", "name")
}

// On a node without a known container runtime, the API confirms the pod. The record does not say
// which of them did.
func TestInfoDoesNotClaimThatTheRuntimeVerifiedThePod(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core"))
	c.Expect(0, []string{"Identity:     verified by the kernel, and by the container runtime or the Kubernetes API\n"}, "info", "--all", "checkout")
}

func TestInfoShowsTheStackWithoutACore(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", 2*time.Hour, []byte("an earlier crash"))
	crash := c.Crash("checkout", time.Hour, clustertest.Pending)
	for _, arg := range []string{"checkout", crash.Name, "podcrash.coredump.example.io/" + crash.Name} {
		c.Expect(0, []string{crash.Name + "\nSIGSEGV in parse (http.c:212)\n", "\ncore: not uploaded yet, 50.0Gi\n", "#0  parse at http.c:212"}, "info", "--all", arg)
	}
	crash.Status.Core = clustertest.Limited
	crash.Status.Repeats = &v1alpha1.CrashRepeats{Count: 12, LastTime: metav1.NewTime(clustertest.Now.Add(-5 * time.Minute))}
	c.Expect(0, []string{"core: none, the workload reached its hourly limit\n", "Repeated:     12 times until 2026-11-21T04:15:00Z (5m ago)"}, "info", "--all", "checkout")
	c.Expect(0, []string{`"kind": "PodCrash"`, "the workload reached its hourly limit"}, "info", crash.Name, "-o", "json")
}

func TestInfoSaysThatLibrariesCanBeMissing(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	library := []v1alpha1.CrashModule{{Path: "/lib/libc.so.6", BuildID: "93ac61ec"}}
	for count, atLimit := range map[int]bool{31: false, 32: true} {
		d.Status.Summary = &v1alpha1.CrashSummary{Modules: slices.Repeat(library, count)}
		c.Expect(0, []string{"/lib/libc.so.6 (build ID 93ac61ec)"}, "info", "--all", "checkout")
		if strings.Contains(c.Out.String(), "at most 32 files are listed") != atLimit {
			t.Errorf("with %d libraries:\n%s", count, &c.Out)
		}
	}
}

func TestInfoSaysWhenAndHowExactTheCoreOfASnapshotIs(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	d.Spec.Process.Snapshot = true
	d.Status.Snapshot = &v1alpha1.SnapshotStatus{AfterStacksMilliseconds: 2140, PauseMilliseconds: 500}
	c.Expect(0, []string{"The core is from 2.1s after the stack traces", "The core is not exact", "snapshot with --exact",
		"Exact:        no\n", "Longest stop: 500ms\n"}, "info", "--all", "checkout")
	for name, status := range map[string]*v1alpha1.SnapshotStatus{"exact": {Exact: true}, "of release 21d51f4": nil} {
		d.Status.Snapshot = status
		c.Expect(0, nil, "info", "--all", "checkout")
		if out := c.Out.String(); strings.Contains(out, "The core is") || strings.Contains(out, "Exact:        no") {
			t.Errorf("a core that is %s needs no note:\n%s", name, out)
		}
	}
}

func TestEchoIsNeverTheAnswerForAPod(t *testing.T) {
	c := clustertest.New(t, Command)
	child := c.Dump("checkout", time.Hour, []byte("core"))
	echo := c.Dump("checkout", time.Minute, []byte("core of npm"))
	echo.Spec.Process.Echo = true
	for i := range 3 {
		c.Crash("checkout", time.Duration(i+1)*time.Second, clustertest.Limited).Spec.Process.Echo = true
	}
	c.Expect(0, []string{child.Name + "\n"}, "info", "--all", "checkout")
	c.Expect(0, []string{child.Name}, "info", "checkout", "-o", "json")
	c.Expect(0, []string{"This is an echo, not a crash"}, "info", echo.Name)
}
