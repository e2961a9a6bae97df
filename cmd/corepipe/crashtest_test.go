// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/selfcheck"
	"example.io/coredump/test/kerneltest"
)

// crashTest sets core_pattern of this host to the given program, and returns a Test for it.
func (h *host) crashTest(program string) *selfcheck.Test {
	pattern := "|" + program + " " + capture.Specifiers
	kerneltest.Set(h.t, "kernel/core_pattern", pattern)
	return &selfcheck.Test{Program: filepath.Join(h.dir, corepipeName), Pattern: pattern, Dir: h.dir, Spool: h.config.Spool}
}

// entries returns the number of dumps, including incomplete ones.
func (h *host) entries() int {
	h.t.Helper()
	n := 0
	for _, list := range []func() ([]string, error){h.spool.Incoming, h.spool.Ready, h.spool.Quarantined} {
		names, err := list()
		must(h.t, err)
		n += len(names)
	}
	return n
}

const containerEnv = "COREPIPE_TEST_CONTAINER"

// runInContainer runs in the process that TestCrashTestWorksInContainer starts.
func runInContainer(encoded string) {
	var test selfcheck.Test
	err := json.Unmarshal([]byte(encoded), &test)
	if err == nil {
		err = test.Run(context.Background())
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	os.Exit(0)
}

// The container of the node handler has its own PID namespace and few capabilities.
func TestCrashTestWorksInContainer(t *testing.T) {
	h := newHost(t, func(c *capture.Config) { c.MaxEntries = 0 })
	test, err := json.Marshal(h.crashTest(filepath.Join(h.dir, corepipeName)))
	must(t, err)
	must(t, copyFile("/proc/self/exe", filepath.Join(h.dir, "test")))
	for _, limit := range []string{"0", "1", "unlimited"} {
		cmd := exec.Command("unshare", "--pid", "--fork", "--mount-proc", "prlimit", "--core="+limit,
			"setpriv", "--bounding-set=-all", "--inh-caps=-all", "--no-new-privs", filepath.Join(h.dir, "test"))
		cmd.Env = append(os.Environ(), containerEnv+"="+string(test))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("RLIMIT_CORE %s: %v: %s", limit, err, out)
		}
	}
	if lost, err := h.spool.ResetLost(); err != nil || lost != 0 || h.entries() != 0 {
		t.Errorf("%d dumps, %d lost ones, %v", h.entries(), lost, err)
	}
}

func copyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o755)
}

// A security policy can allow the kernel to run corepipe, but not corepipe to open files.
func TestCrashTestFailsIfCorepipeMayNotWrite(t *testing.T) {
	h := newHost(t)
	confined := filepath.Join(h.dir, "confined")
	must(t, os.Chmod(h.dir, 0o755))
	must(t, os.Chmod(filepath.Join(h.dir, corepipeName), 0o755))
	script := fmt.Sprintf("#!/bin/sh\nexec setpriv --reuid=65534 --regid=65534 --clear-groups %s \"$@\"\n", filepath.Join(h.dir, corepipeName))
	must(t, os.WriteFile(confined, []byte(script), 0o755))
	if err := h.crashTest(confined).Run(t.Context()); !errors.Is(err, selfcheck.ErrFailed) {
		t.Errorf("corepipe may not write: %v", err)
	}
	if err := h.crashTest(filepath.Join(h.dir, "missing")).Run(t.Context()); !errors.Is(err, selfcheck.ErrFailed) {
		t.Errorf("the kernel cannot run corepipe: %v", err)
	}
	other := h.crashTest(filepath.Join(h.dir, corepipeName))
	kerneltest.Set(t, "kernel/core_pattern", "|/bin/false")
	if err := other.Run(t.Context()); err == nil || errors.Is(err, selfcheck.ErrFailed) {
		t.Errorf("another program changed core_pattern: %v", err)
	}
}

func TestP22_CrashCannotPretendToBeATest(t *testing.T) {
	h := newHost(t)
	must(t, h.crashTest(filepath.Join(h.dir, corepipeName)).Run(t.Context()))   // leaves its files
	cmd := exec.Command(filepath.Join(h.dir, corepipeName), selfcheck.Argument) // its standard input is /dev/null
	kerneltest.StartIn(t, h.cgroup, cmd)
	kerneltest.Crash(t, cmd)
	if _, m, _ := h.entry(); m.Comm != "coredump-test" {
		t.Errorf("meta = %+v, want an ordinary crash of coredump-test", m)
	}
}
