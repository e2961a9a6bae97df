// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"example.io/coredump/test/required"
)

func TestStateOfRunRemainsUntilItsOtherFilesAreRemoved(t *testing.T) {
	names := []string{"etcd", "s3", "state.json", "volumes"}
	killed := errors.New("killed")
	for removals := range len(names) {
		dir := t.TempDir()
		for _, name := range names {
			if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		remaining := removals
		err := removeRun(dir, func(path string) error {
			if remaining == 0 {
				return killed
			}
			remaining--
			return os.RemoveAll(path)
		})
		if !errors.Is(err, killed) {
			t.Fatalf("removeRun with a kill after %d removals returned %v, want the kill", removals, err)
		}
		if _, err := os.Stat(stateFile(dir)); err != nil {
			t.Errorf("after %d removals, the next run must still find the state: %v", removals, err)
		}
	}
}

func TestCorePatternOfTheMachineIsRestored(t *testing.T) {
	for pattern, want := range map[string]bool{
		"|/usr/lib/systemd/systemd-coredump %P %u": false,
		"@/run/systemd/coredump":                   false,
		"/tmp/core.%p":                             false,
		"|/opt/coredump/corepipe %P":               true,
		"/tmp/coredump-test-e2e/cores/%p":          true,
	} {
		if got := leftByRun(pattern); got != want {
			t.Errorf("the pattern %q counts as left by a killed run: %t, want %t", pattern, got, want)
		}
	}
}

func TestCleanUpKeepsFilesOfOtherPrograms(t *testing.T) {
	host := t.TempDir()
	required.NoError(t, os.CopyFS(host, fstest.MapFS{"used/file": {}, "empty/too": {Mode: fs.ModeDir}}))
	removeEmpty(host)
	if isDir(host + "/empty") {
		t.Error("removeEmpty has left a tree without files, want it removed")
	}

	run := t.TempDir()
	saved := fmt.Appendf(nil, `{"BootID": "earlier", "Absent": [%q]}`, host)
	required.NoError(t, os.WriteFile(stateFile(run), saved, 0o600))
	required.NoError(t, cleanUp(run))
	if _, err := os.Stat(host + "/used/file"); err != nil {
		t.Errorf("a file from after the restart of the machine is gone, want it kept: %v", err)
	}
	if isDir(run) {
		t.Error("cleanUp has left the directory of the run, want it removed")
	}
}
