// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build !vm

package snapshots

import (
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/stacktrace/stacktest"
)

// unit scales the memory, the threads and the limit of the programs.
const unit = mib

// corestack compiles the program, and returns its path.
func corestack(t *testing.T) string { return build(t, "../../cmd/corestack") }

// build compiles a Go program, and returns its path.
func build(t *testing.T, source string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), filepath.Base(source))
	stacktest.Run(t, "go", "build", "-o", path, source)
	return path
}
