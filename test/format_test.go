// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// A failed check ends CI, so its output must say what to repair.
func TestFormatCheckNamesTheFileAndTheRepair(t *testing.T) {
	required.Programs(t, "bash", "gofmt")
	script, err := filepath.Abs("../hack/verify-format.sh")
	required.NoError(t, err)
	dir := t.TempDir()
	link := filepath.Join(dir, "hack", "verify-format.sh")
	required.NoError(t, os.Mkdir(filepath.Dir(link), 0o700))
	required.NoError(t, os.Symlink(script, link))
	required.NoError(t, os.WriteFile(filepath.Join(dir, "spaces.go"), []byte("package  spaces\n"), 0o600))

	out, err := exec.CommandContext(t.Context(), link).CombinedOutput()
	if err == nil {
		t.Error("verify-format.sh accepts a file that is not formatted, want a failure")
	}
	for _, want := range []string{"spaces.go", "make update-format"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("verify-format.sh prints %q, want %q in it", out, want)
		}
	}
}
