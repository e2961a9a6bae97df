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

func TestInfoPrintsTheCrashOfItsTextInEachFormat(t *testing.T) {
	for name, death := range deaths {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			const template = "-ojsonpath={.metadata.name}"
			target := death.add(c)
			code := c.Run("info", target, "--facts", template)
			want := c.Out.String()
			if got := c.Run("info", target, template); got != code || c.Out.String() != want {
				t.Errorf("info -o prints %q and exits with %d, want %q and %d:\n%s", &c.Out, got, want, code, &c.Err)
			}
		})
	}
	c := clustertest.New(t, Command)
	dump := c.Dump("pay-0", time.Hour, []byte("core")).Name
	const template = "-ojsonpath={.kind} {.metadata.name}"
	c.Expect(0, []string{"CoreDump " + dump}, "info", "pay-0", template)
	exit := c.Exit("pay-0", time.Minute, "FATAL").Name
	c.Expect(0, []string{"PodCrash " + exit}, "info", "pay-0", template)
}

func TestDownloadOfAListSavesItsDumpsAndNamesTheRest(t *testing.T) {
	c := clustertest.New(t, Command)
	exit := c.Exit("pay-0", 3*time.Hour, "FATAL").Name
	c.Dump("api", 2*time.Hour, []byte("core"))
	pending := c.Crash("mail", time.Hour/2, clustertest.Pending).Name
	c.Dump("cart", time.Minute, []byte("core"))
	c.Expect(0, nil, "list", "-o", "name")
	names := strings.Fields(c.Out.String())
	want := []string{exit + " has no core", pending + " is not uploaded yet", "found no dump for 2 of 4 names"}
	c.Expect(4, want, append([]string{"download", "-o", c.Dir}, names...)...)
	if got := c.Files(); len(got) != 2 {
		t.Errorf("download has saved %q, want both dumps", got)
	}
	c.Expect(4, want[:2], "download", "-o", c.Dir, exit, pending)
	if c.Expect(4, want[:1], "download", "-o", "-", names[1], exit); c.Out.Len() > 0 {
		t.Errorf("download -o - writes %q, want nothing", &c.Out)
	}
}

// The crashed process controls many fields of a dump.
func TestMaliciousRecordsAreSafeForTerminals(t *testing.T) {
	c := clustertest.New(t, Command)
	evil := "\x1b[2J\x1b]0;owned\x07\u202e\u009b2J\x7f\n\r../../etc/passwd"
	d := c.Dump("checkout", time.Hour, []byte("core"))
	d.Spec.Process.Executable = evil
	d.Spec.Process.Comm = evil
	d.Spec.Process.SignalName = evil
	d.Spec.Image = evil
	d.Spec.ImageID = evil
	d.Spec.NodeName = evil
	d.Spec.PodUID = evil
	d.Spec.Capture.File = evil
	d.Labels = map[string]string{"k" + evil: evil}
	d.Status.Truncated = true
	d.Status.TruncatedReason = evil
	d.Status.Context = &v1alpha1.StoredContext{Files: []v1alpha1.ContextFile{{Name: evil, Size: 1}}}
	frame := v1alpha1.CrashFrame{Address: evil, Module: evil, Offset: evil, BuildID: evil}
	d.Status.Summary = &v1alpha1.CrashSummary{Text: evil, Signature: evil, BuildID: evil, Architecture: evil,
		Code: evil, Address: evil, Problems: []string{evil},
		Frames: []v1alpha1.CrashFrame{frame}, Others: []v1alpha1.ThreadPlace{{TID: 1, CrashFrame: frame}}, Modules: []v1alpha1.CrashModule{{Path: evil, BuildID: evil, Start: evil}}}
	for _, args := range [][]string{{"list"}, {"list", "-o", "wide"}, {"list", "-A"}, {"list", "-o", "name"},
		{"list", "-o", "json"}, {"list", "-o", "yaml"}, {"list", "--facts"}, {"info", d.Name, "--facts"},
		{"list", "-o", "jsonpath={.items[*].spec.image}"}, {"list", "-o", "custom-columns=I:.spec.image,S:.status"},
		{"info", d.Name}, {"info", "checkout"}, {"info", d.Name, "-o", "json"}, {"info", d.Name, "-o", "yaml"}, {"download", d.Name, "-o", c.Dir}} {
		c.Expect(0, nil, args...)
	}
	if files := c.Files(); len(files) != 1 || !strings.HasPrefix(files[0], "app-passwd-") {
		t.Errorf("files are %q", files)
	}
}

// The pod chooses the name of its heap dump.
func TestMaliciousHeapDumpIsSafeForTerminalsAndPaths(t *testing.T) {
	c := clustertest.New(t, Command)
	const evil = "../\x1b[2J\n"
	d := c.HeapDump("orders", time.Hour, nil)
	d.Spec.Capture = v1alpha1.Capture{Volume: evil, File: evil, Format: evil}
	for _, args := range [][]string{{"list"}, {"info", d.Name}, {"info", d.Name, "--all"}, {"download", d.Name, "-o", c.Dir}} {
		c.Expect(0, nil, args...)
	}
	c.Expect(4, nil, "debug", d.Name)
	if files := c.Files(); len(files) != 1 || !strings.HasPrefix(files[0], "app-") {
		t.Errorf("the directory has %q, want one file app-*", files)
	}
}

// The crashed process controls many fields of a group.
func TestMaliciousGroupsAreSafeForTerminals(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	g := c.Group("checkout-1", "parse", 1, time.Minute)
	const evil = "\x1b[2J\u202e\u009b2J\x7f\n\r"
	g.Spec.Program = evil
	g.Spec.SignalName = evil
	g.Status.Text = evil
	g.Status.Frames = []v1alpha1.CrashFrame{{Function: evil, File: evil, Module: evil}}
	g.Status.Versions[0] = v1alpha1.CrashVersion{Revision: "v2", Version: evil, Image: evil, Count: 1, LastTime: g.Status.LastTime}
	g.Status.Nodes[0].Name = evil
	for _, args := range [][]string{{"list", "--group", "-o", "wide"}, {"list", "--group", "-o", "json"}, {"info", "group/checkout-1"}, {"info", "group/checkout-1", "-o", "yaml"}} {
		c.Expect(0, nil, args...)
	}
	c.Expect(8, nil, "gate", "deployment/checkout")
	c.Expect(8, nil, "gate", "deployment/checkout", "-o", "json")
}
