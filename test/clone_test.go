// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package test

import (
	"os/exec"
	"strings"
	"testing"

	"example.io/coredump/test/checkout"
)

// core.autocrlf=true is the default of Git on Windows.
func TestCloneOnWindowsKeepsTheLineEndings(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", `unset $(git rev-parse --local-env-vars)
		git clone --quiet -c core.autocrlf=true "$0" .
		git ls-files --eol`, checkout.Clone(t, ".."))
	cmd.Dir = t.TempDir()
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "hack/install-plugin.sh") {
		t.Fatalf("git printed %q and ended with %v, want a list of the files", out, err)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line) // such as "i/lf w/crlf attr/ Makefile"
		if fields[0][2:] != fields[1][2:] {
			t.Fatalf("git has changed the line endings of a file, want those of the repository: %s", line)
		}
	}
}
