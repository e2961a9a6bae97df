// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// listingGo replaces the go command. It lists packages, prints the arguments of vet, and does
// nothing else.
const listingGo = `#!/bin/sh
case $1 in
list) exec "$REAL_GO" "$@" ;;
vet) echo "$@" ;;
esac
`

// CI does not run all of these packages, so only this check notices that they no longer compile.
func TestLintersCheckPackagesThatNeedABuildTag(t *testing.T) {
	required.Programs(t, "bash")
	realGo, err := exec.LookPath("go")
	required.NoError(t, err)
	dir := t.TempDir()
	required.NoError(t, os.WriteFile(filepath.Join(dir, "go"), []byte(listingGo), 0o700))
	cmd := exec.CommandContext(t.Context(), "../hack/verify-lint.sh")
	cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "REAL_GO="+realGo)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("verify-lint.sh failed: %v\n%s", err, out)
	}
	for _, name := range []string{"demo", "e2e", "integration", "platforms"} {
		if !slices.Contains(strings.Fields(string(out)), "example.io/coredump/test/"+name) {
			t.Errorf("verify-lint.sh does not pass test/%s to go vet, want all packages", name)
		}
	}
}
