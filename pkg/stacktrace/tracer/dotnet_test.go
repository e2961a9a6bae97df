// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/stacktrace/stacktest"
)

func TestRuntimeOfDotNetIsFoundInStrippedExecutable(t *testing.T) {
	for kind, want := range map[string]bool{"SINGLE_FILE": true, "AOT": true, "PLAIN": false} {
		program := filepath.Join(t.TempDir(), "shop")
		stacktest.Run(t, "gcc", "-s", "-rdynamic", "-D"+kind, "testdata/dotnet.c", "-o", program)
		if r := trace(t, coreOf(t, []string{program})); (r.DotNet == r.Crash.Executable) != want {
			t.Errorf("%s: the runtime is in %q, want it in the executable: %t", kind, r.DotNet, want)
		}
	}
}
