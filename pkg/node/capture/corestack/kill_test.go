// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corestack

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// The node handler has the capabilities SETUID and SETGID, but not KILL.
func TestHangingProgramIsKilledWithoutCapabilityKill(t *testing.T) {
	if os.Getenv("COREDUMP_TEST_WITHOUT_KILL") == "" {
		required.Programs(t, "setpriv")
		required.Root(t, "needs root")
		cmd := exec.Command("setpriv", "--bounding-set=-all,+setuid,+setgid", "--inh-caps=-all", os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "COREDUMP_TEST_WITHOUT_KILL=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("the test fails without CAP_KILL: %v\n%s", err, out)
		}
		return
	}
	// Like corestack, the program changes its user. It reports that through the descriptor of the
	// core, and then waits for that of the memory until the end of the test.
	program := filepath.Join(t.TempDir(), "corestack")
	script := "#!/bin/sh\nexec setpriv --reuid=65534 --regid=65534 --clear-groups sh -c 'echo >&3; read line <&4'\n"
	started, core, err1 := os.Pipe()
	memory, never, err2 := os.Pipe()
	required.NoError(t, errors.Join(err1, err2, os.WriteFile(program, []byte(script), 0o700)))
	defer never.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		_, _ = io.ReadFull(started, make([]byte, 1))
	}()
	if _, err := Run(ctx, program, Source{Core: core, Memory: memory, Pages: memory}, func() {}); !errors.Is(err, context.Canceled) || strings.Contains(err.Error(), "still running") {
		t.Errorf("the program must end when its context ends: %v", err)
	}
}
