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
	out := failedFormatCheck(t, "package  spaces\n")
	for _, want := range []string{"bad.go", "make update-format"} {
		if !strings.Contains(out, want) {
			t.Errorf("verify-format.sh prints %q, want %q in it", out, want)
		}
	}
}

func TestFormatCheckDoesNotAdviseFormattingAfterASyntaxError(t *testing.T) {
	out := failedFormatCheck(t, "package syntax\nfunc (\n")
	if !strings.Contains(out, "bad.go:2") || strings.Contains(out, "make update-format") {
		t.Errorf("verify-format.sh prints %q, want the place of the error and no advice", out)
	}
}

// failedFormatCheck returns the output of verify-format.sh for a tree whose only file, bad.go, has
// the given content. The check must fail.
func failedFormatCheck(t *testing.T, content string) string {
	t.Helper()
	required.Programs(t, "bash", "gofmt")
	script, err := filepath.Abs("../hack/verify-format.sh")
	required.NoError(t, err)
	dir := t.TempDir()
	link := filepath.Join(dir, "hack", "verify-format.sh")
	required.NoError(t, os.Mkdir(filepath.Dir(link), 0o700))
	required.NoError(t, os.Symlink(script, link))
	required.NoError(t, os.WriteFile(filepath.Join(dir, "bad.go"), []byte(content), 0o600))

	out, err := exec.CommandContext(t.Context(), link).CombinedOutput()
	if err == nil {
		t.Errorf("verify-format.sh accepts %q, want a failure", content)
	}
	return string(out)
}
