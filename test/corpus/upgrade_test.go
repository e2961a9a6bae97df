// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corpus

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"example.io/coredump/cmd/kubectl-coredump/gate"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/firstrule"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// The tracer and the summary of release 21d51f4 have made the records, one for each group that they
// found in repeated crashes of the programs in testdata/upgrade. Do not change the file.
func TestUpgradeMakesOnlyNewBugsLookNew(t *testing.T) {
	stored, err := ReadStacks("testdata/upgrade/21d51f4.jsonl")
	required.NoError(t, err)
	dir := t.TempDir()
	stacktest.Run(t, "testdata/upgrade/build.sh", dir)
	done := map[string]bool{}
	for _, c := range stored {
		program, cause := c.Labels[ScenarioLabel], c.Labels[CauseLabel]
		if name := program + " " + cause; !done[name] {
			done[name] = true
			t.Run(name, func(t *testing.T) { checkUpgrade(t, stored, filepath.Join(dir, program), cause) })
		}
	}
}

// checkUpgrade lets a crash of a program follow each of its stored ones.
func checkUpgrade(t *testing.T, stored []v1alpha1.PodCrash, program, cause string) {
	today := crashToday(t, program, cause, "0")
	for _, old := range stored {
		known := old.Labels[CauseLabel] == cause
		if old.Labels[ScenarioLabel] != filepath.Base(program) || !known && merges(&old, today) {
			continue
		}
		if inherits, code := rollOut(t, &old, today); inherits != known || (code == 0) != known {
			t.Errorf("after %s in %s, the group has a past: %t, and gate exits with %d; want a known bug: %t",
				old.Labels[CauseLabel], crash.CausedIn(crash.GroupCause(&old)), inherits, code, known)
		}
	}
}

// merges reports whether the first rule itself puts a crash of another cause into the group of old.
func merges(old, today *v1alpha1.PodCrash) bool {
	return slices.Contains(firstrule.Signatures(today), firstrule.Signature(old))
}

// crashToday crashes a program, and returns the record that a node stores.
func crashToday(t *testing.T, command ...string) *v1alpha1.PodCrash {
	t.Helper()
	path := kerneltest.Core(t, []string{"GOTRACEBACK=crash"}, command...)
	defer os.Remove(path)
	core, files := stacktest.Files(t, path)
	for i := range files {
		files[i].DebugFile = func(name string) io.ReaderAt {
			f, err := os.Open(name)
			if err != nil {
				return nil
			}
			t.Cleanup(func() { f.Close() })
			return f
		}
	}
	r, err := tracer.Trace(core, files)
	required.NoError(t, err)
	c := &v1alpha1.PodCrash{}
	c.Spec.Process = v1alpha1.Process{Executable: r.Crash.Executable, PID: r.Crash.PID, SignalName: corefile.SignalName(int(r.Crash.Signal))}
	c.Status.Summary = crash.Summary(r.Crash, r)
	crash.SetTracedGroup(c, r)
	return c
}

// rollOut lets one version crash on an old node, and the next one on a new node. It reports whether
// the page shows the first crash in the group of the second one, and returns the exit code of gate.
func rollOut(t *testing.T, old, today *v1alpha1.PodCrash) (inherits bool, code int) {
	c := clustertest.New(t, gate.Command)
	c.RollOut(3)
	c.CrashVersion("checkout-v1-a", "v1", 20*24*time.Hour)
	c.CrashVersion("checkout-v2-a", "v2", time.Minute)
	var set crashgroup.Set
	for i, record := range []*v1alpha1.PodCrash{old, today} {
		pc := &c.Crashes[i]
		pc.Spec.Process.Executable = record.Spec.Process.Executable
		pc.Spec.Process.SignalName = record.Spec.Process.SignalName
		pc.Status.Summary = record.Status.Summary
		set.Add(pc.Name, pc)
	}
	inherits = slices.ContainsFunc(crashgroup.Publish(set.Groups()), func(g *v1alpha1.CrashGroup) bool {
		return g.Name == crashgroup.Name(&c.Crashes[1]) && len(g.Status.Versions) == 2
	})
	return inherits, c.Run("gate", "deployment/checkout")
}
