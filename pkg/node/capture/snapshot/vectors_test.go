// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"runtime"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

func TestDefaultSnapshotHasTheVectorRegisters(t *testing.T) {
	program := compile(t, "vectors.c")
	p := start(t, program)
	p.waitFor(t, "State", "S")
	var s taken
	for range 20 { // on a busy machine, the thread may not stop in time
		if s = p.take(t, snapshottest.Options{}); !s.Inexact {
			break
		}
	}
	register := map[string]string{"amd64": "$xmm1.v16_int8", "arm64": "$v1.b.u"}[runtime.GOARCH]
	out := stacktest.Run(t, "gdb", "-nx", "-batch", program, s.path, "-ex", "print/d "+register)
	if want := "{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}"; !strings.Contains(out, want) {
		t.Errorf("gdb must print %s for %s:\n%s", want, register, out)
	}
}
