// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestDeaths runs the scripts in testdata/deaths; see script.commands.
func TestDeaths(t *testing.T) { runScripts(t, "testdata/deaths") }

// TestVersions follows incidents through their rollbacks and repairs.
func TestVersions(t *testing.T) { runScripts(t, "testdata/versions") }

// TestTickets runs the scripts that need minutes, or more packages.
func TestTickets(t *testing.T) {
	if os.Getenv("COREDUMP_TICKETS") == "" {
		t.Skip("runs only if COREDUMP_TICKETS names the result of testdata/tickets/build-image.sh")
	}
	runScripts(t, "testdata/tickets")
}

// runScripts runs the scripts in a directory side by side.
func runScripts(t *testing.T, directory string) {
	f := sideBySide(t)
	files, err := filepath.Glob(directory + "/*.txtar")
	if len(files) == 0 {
		t.Fatalf("%s has no scripts (%v), want some", directory, err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) {
			t.Parallel()
			f.runScript(t, file)
		})
	}
}
