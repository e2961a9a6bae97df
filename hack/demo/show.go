// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/crash"
)

// uploadTime is the maximum time from the crash until the dump is in the list.
const uploadTime = time.Minute

// show runs the demonstration: a crash, its download as Alice, and the denied download as Mallory.
// It ends with the stack trace and the debugger.
func (d *demo) show(ctx context.Context) error {
	sum, err := d.crash(ctx)
	if err != nil {
		return err
	}
	if err := d.waitForDump(ctx); err != nil {
		return err
	}
	work := d.mkdir("alice")
	d.say("Alice has only the role coredump-downloader in the namespace %s", namespace)
	for _, command := range []string{
		"kubectl get coredumps -o name -n " + namespace,
		"kubectl coredump download " + pod + " -n " + namespace,
		"sha256sum *.core",
	} {
		out, err := d.command(ctx, d.alice, work, command)
		if err != nil {
			return fmt.Errorf("%s: %w", command, err)
		}
		if strings.HasPrefix(command, "sha256sum") && !strings.HasPrefix(out, sum) {
			return fmt.Errorf("the download differs from the original core, which has the SHA-256 %s", sum)
		}
	}
	d.say("The same SHA-256 as the original core: %s", sum)

	d.say("Mallory has the same role in another namespace")
	download := fmt.Sprintf("/apis/coredump.example.io/v1alpha1/namespaces/%s/coredumpendpoints/%s/dump?container=%s", namespace, pod, container)
	for _, command := range []string{"kubectl get coredumps -n " + namespace, "kubectl get --raw \"" + download + "\""} {
		out, err := d.command(ctx, d.mallory, work, command)
		if err == nil || !strings.Contains(out, "(Forbidden)") {
			return fmt.Errorf("%s: must be forbidden", command)
		}
	}
	return d.explainCrash(ctx, work)
}

// crash runs a program that crashes in the directory of a pod, and returns the SHA-256 of its core.
// The node handler is suspended, because it would otherwise upload and delete the core first.
func (d *demo) crash(ctx context.Context) (sum string, err error) {
	dir := d.mkdir(filepath.Join("dumps", namespace, pod, container))
	d.say("A program crashes, and the kernel writes its core to %s", dir)
	if err := d.handler.Signal(syscall.SIGSTOP); err != nil {
		return "", err
	}
	defer func() { _ = d.handler.Signal(syscall.SIGCONT) }()
	run := func() error {
		signal, err := crash.Run(dir, d.program, "16")
		fmt.Fprintf(d.out, "%s: %v (core dumped)\n", filepath.Base(d.program), signal)
		return err
	}
	if d.setPattern {
		err = crash.WithPattern(dir, d.coreName, run)
	} else {
		err = run()
	}
	if err != nil {
		return "", err
	}
	cores, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(cores) != 1 {
		return "", fmt.Errorf("the kernel wrote %d cores into %s, want 1", len(cores), dir)
	}
	f, err := os.Open(cores[0])
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	n, err := io.Copy(h, f)
	fmt.Fprintf(d.out, "%s: %d bytes\n", filepath.Base(cores[0]), n)
	return hex.EncodeToString(h.Sum(nil)), err
}

func (d *demo) waitForDump(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, uploadTime, fmt.Errorf("no dump after %s", uploadTime))
	defer cancel()
	err := cluster.Poll(ctx, func(ctx context.Context) error {
		out, err := d.cluster.Kubectl(ctx, d.alice, "get", "coredumps", "-n", namespace, "-o", "name")
		if err == nil && len(out) == 0 {
			err = fmt.Errorf("the list is empty")
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%w\nnodehandler:\n%s", err, d.handler.Tail())
	}
	return nil
}

// explainCrash shows the stack trace, and the same in a debugger if gdb is installed.
func (d *demo) explainCrash(ctx context.Context, work string) error {
	d.say("Why did it crash? On a node, the stack trace is part of the dump. This demo has no node, so the\n# plugin finds the names in the program")
	program := filepath.Base(d.program)
	if err := os.Symlink(d.program, filepath.Join(work, program)); err != nil {
		return err
	}
	commands := []string{"kubectl coredump info " + pod + " -n " + namespace + " --symbol-path=" + program}
	if _, err := exec.LookPath("gdb"); err == nil {
		d.debug = "kubectl coredump debug " + pod + " -n " + namespace + " --executable=" + program
		commands = append(commands, d.debug+" -- -batch -ex backtrace")
	}
	for _, command := range commands {
		out, err := d.command(ctx, d.alice, work, command)
		if err != nil || !strings.Contains(out, "main.checkout") {
			return fmt.Errorf("%s does not show the crash: %w", command, err)
		}
	}
	if len(commands) == 1 {
		d.say("Skipped \"kubectl coredump debug\", because gdb is not installed")
	}
	return nil
}

// command prints and runs a shell command, and prints and returns its output.
func (d *demo) command(ctx context.Context, kubeconfig, dir, command string) (string, error) {
	fmt.Fprintf(d.out, "$ %s\n", command)
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig, "PATH="+d.path())
	out, err := cmd.CombinedOutput()
	_, _ = d.out.Write(out)
	return string(out), err
}

// path returns the PATH with kubectl and the plugin.
func (d *demo) path() string { return d.cluster.Assets + ":" + d.system.Bin + ":" + os.Getenv("PATH") }

// printNextSteps prints how to use the running cluster.
func (d *demo) printNextSteps() {
	d.say("The cluster runs until Ctrl-C. To use it:")
	fmt.Fprintf(d.out, "export PATH=%s:%s:$PATH KUBECONFIG=%s   # or %s, %s\n", d.cluster.Assets, d.system.Bin, d.alice, d.mallory, d.cluster.Admin)
	fmt.Fprintf(d.out, "kubectl coredump info %s -n %s\n", pod, namespace)
	if d.debug != "" {
		fmt.Fprintf(d.out, "cd %s && %s\n", filepath.Join(d.dir, "alice"), d.debug)
	}
}
