// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package demo tests "make demo" as a user runs it. Run it with "make test-demo".
package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// user is the ID of the user and the group that have called sudo.
const user = 65534

func TestDemoExplainsCrashesToUserOfSudo(t *testing.T) {
	required.Programs(t, "gdb")
	pid, out := runUntil(t, "until you press Ctrl-C")
	defer func() { _ = syscall.Kill(-pid, syscall.SIGKILL) }()
	contains(t, out, "kernel.core_pattern", "out of memory", "exit code 1: file not found",
		"$ kubectl coredump status\ncoredump in coredump-system works.",
		"These fail to reach it:\n    deployment/orders: exit code 1",
		"-n shop\ndeployment/payments: exit code 1: file not found", "\nlog: FATAL open /etc/shop/bank.yaml",
		"kubectl get --raw", "\napp/core-shop-",
		"null pointer in main.applyCoupon", "log: pricing order 1042", "id = 1042, cents = 5990",
		"index out of range", "image 1.0.0 → 1.1.0")
	checkLifecycle(t, out, "cart-")

	commands := regexp.MustCompile(`export .*\n(kubectl .*\n)+`).FindString(out)
	shell := exec.CommandContext(t.Context(), "sh", "-ec", commands)
	shell.Dir = "/"
	shell.Env = []string{"PATH=/usr/bin:/bin"}
	shell.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
	answers, err := shell.CombinedOutput()
	if err != nil {
		t.Errorf("the printed commands failed without root: %v", err)
	}
	contains(t, string(answers), "deployment/search", "FATAL open /etc/shop/bank.yaml")

	response, err := http.Get(regexp.MustCompile(`http://127\.0\.0\.1:\S+`).FindString(out))
	required.NoError(t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	required.NoError(t, err)
	contains(t, string(page), "cart", "payments", "search")
}

func TestDemoLeavesNothingAfterSignal(t *testing.T) {
	for name, end := range map[string]func(pid int) error{
		"Ctrl-C":           func(pid int) error { return syscall.Kill(-pid, syscall.SIGINT) },
		"SIGTERM for make": func(pid int) error { return syscall.Kill(pid, syscall.SIGTERM) },
		"SIGKILL for make": func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) },
	} {
		t.Run(name, func(t *testing.T) {
			pid, _ := runUntil(t, "Installing coredump")
			required.NoError(t, end(pid))
		})
	}
}

// runUntil runs make demo in a new process group until it prints text. The test must end it. The
// cleanup of the test waits for the last process of the demo, and checks the machine.
func runUntil(t *testing.T, text string) (pid int, out string) {
	t.Helper()
	requireNode(t)
	before := machine(t)
	cmd := exec.Command("make", "-C", "../..", "demo")
	cmd.Env = append(os.Environ(), "DEMO_EXIT=", "MAKEFLAGS=",
		fmt.Sprint("SUDO_UID=", user), fmt.Sprint("SUDO_GID=", user))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	pipe, err := cmd.StdoutPipe()
	required.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	required.NoError(t, cmd.Start())
	t.Cleanup(func() {
		rest, _ := io.ReadAll(pipe)
		_ = cmd.Wait()
		t.Logf("make demo printed:\n%s%s", out, rest)
		if after := machine(t); after != before {
			t.Errorf("after the demo, the machine has\n%s\nwant\n%s", after, before)
		}
		// The kernel removes a cgroup only after its last process.
		const find = "ls -d /sys/fs/cgroup/* /sys/fs/cgroup/*/* | grep -E '/(kubepods|coredump-test)$'"
		if cgroups, _ := cluster.Local.Shell(context.Background(), find); cgroups != "" {
			t.Errorf("the demo has left cgroups:\n%s", cgroups)
		}
	})
	for lines := bufio.NewScanner(pipe); !strings.Contains(out, "without a node") && lines.Scan(); {
		if out += lines.Text() + "\n"; strings.Contains(out, text) {
			return cmd.Process.Pid, out
		}
	}
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGINT)
	t.Fatalf("make demo did not print %q", text)
	return 0, out
}

// machine returns the settings, directories and mounts that a node changes.
func machine(t *testing.T) string {
	t.Helper()
	out, err := cluster.Local.Shell(context.Background(), `cd /proc/sys
		grep "" kernel/core_pattern kernel/core_pipe_limit kernel/panic kernel/panic_on_oops vm/overcommit_memory
		grep -E 'coredump-demo|/run/containerd' /proc/mounts || true
		find /tmp/coredump-demo* /var/coredump /opt/coredump /run/containerd /var/log/pods -maxdepth 1 || true`)
	required.NoError(t, err)
	return out
}

func requireNode(t *testing.T) {
	t.Helper()
	if err := cluster.Unsupported(); err != nil {
		required.Missing(t, "this machine cannot run a node: "+err.Error())
	}
}

// checkLifecycle checks the part that both demos share. pod is a prefix of the pod's name.
func checkLifecycle(t *testing.T, out, pod string) {
	t.Helper()
	const gc = "$ gc --max-per-container=1"
	download := "$ kubectl get --raw /apis/coredump.example.io/v1alpha1/namespaces/shop/coredumpendpoints/" + pod
	inOrder(t, out, "\nshop/"+pod, download, "| tar", "\napp/core-", download, "(Forbidden)", `User "mallory"`,
		gc, `rule="max-per-container"`, "$ kubectl coredump info", "docs/install.md", "docs/nodes.md#file-mode")
	if explanation := strings.Index(out, "$ kubectl coredump"); explanation < strings.Index(out, gc) {
		t.Error("the demo runs the plugin before gc, want the way of a core first")
	}
	key := regexp.MustCompile(`(?m)^shop/` + pod + `[^/]*/app/\S+\.core\.zst$`)
	before, after, _ := strings.Cut(out, gc)
	stored := key.FindAllString(before, -1)
	kept := key.FindAllString(after, -1)
	if len(stored) < 2 || !slices.Equal(kept, []string{slices.Max(stored)}) {
		t.Errorf("the bucket has %q before gc and %q after it, want several cores and then the newest", stored, kept)
	}
}

func inOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	for i, part := range parts {
		var found bool
		if _, text, found = strings.Cut(text, part); !found {
			t.Errorf("the output lacks %q after %q", part, parts[:i])
			return
		}
	}
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%s", part, text)
		}
	}
}
