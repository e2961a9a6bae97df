// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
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
