// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package checkout creates clean clones of a work tree, for tests of make targets.
package checkout

import (
	"os/exec"
	"testing"

	"example.io/coredump/test/required"
)

// script commits the files of the current directory to the new repository $1, and clones it to $2.
// It ignores the configuration of the developer, and the variables that git sets for hooks.
const script = `
unset $(git rev-parse --local-env-vars)
export GIT_CONFIG_GLOBAL=/dev/null
git init --quiet --bare "$1"
git --git-dir="$1" --work-tree=. add --all
git --git-dir="$1" --work-tree=. -c user.name=test -c user.email=test@example.com \
  -c maintenance.auto=false commit --quiet --message=test
git clone --quiet "file://$1" "$2"
`

// Clone returns a temporary clone with one commit, which has the current files of dir, including
// uncommitted changes. It does not change dir.
func Clone(t testing.TB, dir string) string {
	t.Helper()
	required.Programs(t, "git")
	clone := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script, "sh", t.TempDir(), clone)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("failed to clone %s: %v\n%s", dir, err, out)
	}
	return clone
}
