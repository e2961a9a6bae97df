// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/util/debugid"
	"example.io/coredump/test/required"
)

// storing returns a cluster with a core from a node that stores programs.
func storing(t *testing.T, core string) *clustertest.Cluster {
	c := newCluster(t)
	d := c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	c.AddContext(d, contextarchive.File{Name: contextarchive.DigestsFile, Data: contextarchive.EncodeDigests(nil)})
	return c
}

// moveDebugInfo strips a file, and stores its debug information in the cluster.
func moveDebugInfo(c *clustertest.Cluster, file string) (id string) {
	debugFile := filepath.Join(c.TempDir(), "debug")
	stacktest.Run(c, "objcopy", "--only-keep-debug", file, debugFile)
	stacktest.Run(c, "strip", file)
	id = debugid.File(dumpfiles.BuildID(file))
	c.Modules[id] = clustertest.Read(c, debugFile)
	return id
}

func wasRequested(c *clustertest.Cluster, id string) bool {
	return slices.ContainsFunc(c.Requests, func(r string) bool { return strings.Contains(r, id) })
}

func TestOnlyDebugFilesOfTheExecutableAndTheStacksAreSaved(t *testing.T) {
	program, library, core := stacktest.CrashInLibrary(t)
	c := storing(t, core)
	ofProgram, ofLibrary := moveDebugInfo(c, program), moveDebugInfo(c, library)
	c.Expect(0, nil, "download", "checkout", "--minimal", "-o", t.TempDir())
	if wasRequested(c, debugid.Prefix) {
		t.Errorf("--minimal sends %q, want no request for a debug file", c.Requests)
	}
	withPrograms(c, nil)
	if !wasRequested(c, ofProgram) || wasRequested(c, ofLibrary) {
		t.Errorf("download sends %q, want a request only for the debug file of the executable", c.Requests)
	}
	c.Dumps[0].Status.Summary = &v1alpha1.CrashSummary{Frames: []v1alpha1.CrashFrame{{Module: library}, {Module: program}}}
	withPrograms(c, nil)
	if out := runPrinted(c, "-ex bt"); !strings.Contains(out, "checkout_total (p=0x0)") || !strings.Contains(out, "server.c:1") {
		t.Errorf("the printed command shows this, want the variable and the lines:\n%s", out)
	}
}

func TestSavedProgramFindsItsSplitDWARF(t *testing.T) {
	required.Programs(t, "dwp")
	program := stacktest.Compile(t, "shop.c", "int ship(int id) { return *(volatile int *)0; } int main(void) { return ship(4711); }",
		"-gdwarf-4", "-gsplit-dwarf", "-Wl,--build-id")
	core, _ := stacktest.Crash(t, program)
	stacktest.Run(t, "sh", "-ec", "dwp -o $0.packed $0*.dwo; rm $0*.dwo", program)
	c := storing(t, core)
	c.Modules[debugid.Package(dumpfiles.BuildID(program))] = clustertest.Read(t, program+".packed")
	withPrograms(c, nil)
	if out := runPrinted(c, "-ex bt"); !strings.Contains(out, "ship (id=4711)") {
		t.Errorf("the printed command shows this, want the variable:\n%s", out)
	}
}

func TestPrintedCommandForGoIsDelve(t *testing.T) {
	required.Programs(t, "dlv")
	source := filepath.Join(t.TempDir(), "cart.go")
	required.NoError(t, os.WriteFile(source, []byte(cartSource), 0o600))
	program := stacktest.BuildGo(t, source)
	core, _ := stacktest.Crash(t, program)
	c := storing(t, core)
	saved := withPrograms(c, nil)
	command := "dlv core " + saved + ".files/executable " + saved
	if !strings.HasSuffix(c.Err.String(), "To open them, run "+command+"\n") {
		t.Fatalf("download printed this, want %s:\n%s", command, &c.Err)
	}
	if out := stacktest.Run(t, "sh", "-c", "echo print o.cents | "+command+" --allow-non-terminal-interactive"); !strings.Contains(out, "1042") {
		t.Errorf("delve printed this, want 1042:\n%s", out)
	}
	moveDebugInfo(c, program)
	withPrograms(c, []string{"warning: gdb prints wrong values", "To open them, run gdb "})
}
