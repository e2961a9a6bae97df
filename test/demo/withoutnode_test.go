// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package demo

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"example.io/coredump/test/crash"
	"example.io/coredump/test/required"
)

// Ubuntu and Fedora pipe cores to a program.
func TestDemoOfOrdinaryUserCrashesNothingIfCoresArePiped(t *testing.T) {
	crashes, err := os.MkdirTemp("/tmp", "coredump-test-")
	required.NoError(t, err)
	defer os.RemoveAll(crashes)
	t.Setenv("KUBEBUILDER_ASSETS", withoutControllers(t))
	out, _ := runAsOrdinaryUser(t, "|/usr/bin/touch "+crashes+"/%e", "exit 1")
	inOrder(t, out, "sudo needs a password", "uses a recorded core", "checkout at ", "crasher.c:5", "checkout (order=0x0)")
	if _, err := os.Stat(filepath.Join(crashes, "crasher")); err == nil {
		t.Error("the machine's core handler got a crash of the demo, want none")
	}
}

func TestDemoUsesSudoOnlyForTheNode(t *testing.T) {
	// This sudo grants nothing, so the node fails to start.
	out, calls := runAsOrdinaryUser(t, "%e.dump", `shift; exec "$@"`)
	inOrder(t, out, "the node failed to start", "the kernel has written its core", "main.checkout at ")
	if !regexp.MustCompile(`^(-n true\n)+.* --node\n$`).MatchString(calls) {
		t.Errorf("sudo got these arguments, want only checks and the demo with --node:\n%s", calls)
	}
}

// runAsOrdinaryUser runs make demo with a value of core_pattern, and a script in place of sudo.
// It checks what each demo without a node must print, and returns the output and the calls of sudo.
func runAsOrdinaryUser(t *testing.T, pattern, sudo string) (out, calls string) {
	t.Helper()
	requireNode(t)
	required.Programs(t, "gdb")
	bin := t.TempDir()
	script := fmt.Sprintf("#!/bin/sh\necho \"$*\" >>%q/calls\n%s\n", bin, sudo)
	required.NoError(t, os.WriteFile(filepath.Join(bin, "sudo"), []byte(script), 0o700))
	cmd := exec.CommandContext(t.Context(), "hack/unprivileged.sh", "make", "demo")
	cmd.Dir = "../.."
	cmd.Env = append(os.Environ(), "DEMO_EXIT=1", "MAKEFLAGS=", "PATH="+bin+":"+os.Getenv("PATH"))
	before := machine(t)
	err := crash.WithSettings(func() error {
		if err := os.WriteFile("/proc/sys/kernel/core_pattern", []byte(pattern), 0); err != nil {
			return err
		}
		printed, err := cmd.CombinedOutput()
		out = string(printed)
		return err
	})
	t.Logf("make demo printed:\n%s", out)
	if err != nil {
		t.Fatalf("make demo failed for an ordinary user: %v", err)
	}
	if after := machine(t); after != before {
		t.Errorf("after the demo, the machine has\n%s\nwant\n%s", after, before)
	}
	checkLifecycle(t, out, "checkout")
	inOrder(t, out, "$ kubectl coredump download checkout -n shop", "Stack of the crashing thread")
	if gap := regexp.MustCompile(`Could not read.*|Skipped.*|<none>`).FindString(out); gap != "" {
		t.Errorf("the demo printed %q, want complete answers", gap)
	}
	logged, err := os.ReadFile(filepath.Join(bin, "calls"))
	required.NoError(t, err)
	return out, string(logged)
}

// withoutControllers returns a directory with only the programs that the demo without a node
// downloads. The role view is empty without kube-controller-manager.
func withoutControllers(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"etcd", "kube-apiserver", "kubectl"} {
		required.NoError(t, os.Symlink(filepath.Join(os.Getenv("KUBEBUILDER_ASSETS"), name), filepath.Join(dir, name)))
	}
	return dir
}
