// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"context"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
)

// ingest is a workload with several bugs and images.
type ingest struct{ *clustertest.Cluster }

func (ingest) describe(s *v1alpha1.CoreDumpSpec, function, image string) *v1alpha1.CrashSummary {
	s.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "ingest"}
	s.ImageID = image
	stack := []v1alpha1.CrashFrame{{Function: function, File: "a.c"}}
	return &v1alpha1.CrashSummary{Text: "SIGSEGV in " + function, Frames: stack}
}

// core adds a dump, which contains its function and its image.
func (c ingest) core(pod string, hours time.Duration, function, image string) *v1alpha1.CoreDump {
	d := c.Dump(pod, hours*time.Hour, []byte(function+" "+image))
	d.Status.Summary = c.describe(&d.Spec, function, image)
	return d
}

// newIngest returns a workload whose newest crash has no core, in the pod ingest-0.
func newIngest(t *testing.T, function, image string) ingest {
	c := ingest{clustertest.New(t, Command)}
	c.core("ingest-0", 6, "parse", "v0")
	c.core("ingest-1", 5, "parse", "v1")
	c.core("ingest-0", 4, "parse", "v2")
	c.core("ingest-0", 3, "mean", "v1")
	newest := c.Crash("ingest-0", time.Minute, clustertest.Limited)
	newest.Status.Summary = c.describe(&newest.Spec, function, image)
	return c
}

func TestDownloadPrefersTheGroupAndTheImageOfTheNewestCrash(t *testing.T) {
	for name, test := range map[string]struct {
		function, image, args, want string
		otherGroup                  bool
	}{
		"same image":           {"parse", "v1", "sts/ingest", "parse v1", false},
		"image without a core": {"parse", "v3", "sts/ingest", "parse v2", false},
		"only the named pod":   {"parse", "v1", "ingest-0", "parse v2", false},
		"group without a core": {"load", "v1", "sts/ingest", "mean v1", true},
		"by time":              {"parse", "v1", "sts/ingest --latest=1", "mean v1", true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newIngest(t, test.function, test.image)
			c.Expect(0, []string{"crashed again, but"}, strings.Fields("download -o - "+test.args)...)
			warned := strings.Contains(c.Err.String(), "is in another crash group")
			if c.Out.String() != test.want || warned != test.otherGroup {
				t.Errorf("download prints %q and\n%swant %q, and a second warning: %t",
					&c.Out, &c.Err, test.want, test.otherGroup)
			}
		})
	}
}

func TestNewestSnapshotOrHeapDumpStaysTheChoice(t *testing.T) {
	c := newIngest(t, "parse", "v1")
	c.core("ingest-0", 2, "waits", "v1").Spec.Process.Snapshot = true
	c.Expect(0, []string{"waits v1"}, "download", "sts/ingest", "-o", "-")
	c.HeapDump("ingest-0", time.Hour, []byte("objects")).Spec.Owner = c.Dumps[0].Spec.Owner
	c.Expect(0, []string{"objects"}, "download", "sts/ingest", "-o", "-")
}

func TestDebugOpensACoreOfTheNewestCrash(t *testing.T) {
	c := newIngest(t, "parse", "v1")
	c.InstallOnly("gdb")
	t.Chdir(c.Dir)
	c.Exec = func(context.Context, cli.Program) error { return nil }
	c.Expect(0, nil, "debug", "sts/ingest")
	if requests := strings.Join(c.Requests, "\n"); !strings.Contains(requests, c.Dumps[1].Name) {
		t.Errorf("debug sends these requests, want one for %s:\n%s\n%s", c.Dumps[1].Name, requests, &c.Err)
	}
}

func TestInfoOffersACoreOfTheSameImageFromAnyPod(t *testing.T) {
	c := newIngest(t, "parse", "v1")
	g := c.GroupOf(&c.Crashes[0])
	g.Status.Dumps = 3
	g.Status.NewestDump = c.Dumps[2].Name
	g.Status.Versions = append(g.Status.Versions, v1alpha1.CrashVersion{Revision: "v2"})
	for _, name := range []string{"sts/ingest", "ingest-0", c.Crashes[0].Name} {
		c.Expect(0, []string{"kubectl coredump debug " + c.Dumps[1].Name}, "info", name)
	}
}
