// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.io/coredump/test/cluster"
)

// pluginCommand returns a kubectl coredump command. kubectl finds the plugin in the PATH.
func (f *fixture) pluginCommand(ctx context.Context, config, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(f.assets, "kubectl"), append([]string{"coredump"}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "KUBECONFIG="+config, "PATH="+f.bin+":"+os.Getenv("PATH"), "XDG_CACHE_HOME="+f.dir)
	return cmd
}

// runPlugin runs kubectl coredump and returns its output. Any other exit code than the given one
// fails the test.
func (f *fixture) runPlugin(t *testing.T, code int, config, dir string, args ...string) (stdout, stderr string) {
	t.Helper()
	cmd := f.pluginCommand(t.Context(), config, dir, args...)
	var out, err bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = &err
	_ = cmd.Run()
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Errorf("kubectl coredump %v exits with %d, want %d:\n%s%s", args, got, code, out.String(), err.String())
	}
	return out.String(), err.String()
}

// The errors name the user as kube-apiserver knows it, and roles of the Helm chart.
func TestPluginExplainsMissingPermissions(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "plugin")
	bob := f.user(t, "plugin-bob", ns, "coredump-viewer")
	mallory := f.user(t, "plugin-mallory", "", "")
	f.dump(t, core{namespace: ns, pod: "web-0", container: "app", seed: 1, size: 1 << 20})
	_, errs := f.runPlugin(t, 3, bob, t.TempDir(), "download", "-n", ns, "web-0")
	contains(t, errs, "you (plugin-bob) cannot get coredumps/dump in namespace plugin", "coredump-downloader")
	_, errs = f.runPlugin(t, 3, mallory, t.TempDir(), "list", "-n", ns)
	contains(t, errs, "coredump-viewer")
	f.runPlugin(t, 3, bob, t.TempDir(), "list", "-A")
}

// The plugin is killed, interrupted, and suspended until kube-apiserver ends its request, and both
// servers restart. It nevertheless resumes and completes the download.
func (f *fixture) testPluginResumes(t *testing.T) {
	timeout := f.cluster.RequestTimeout
	ns := f.namespace(t, "plugin")
	alice := f.user(t, "plugin-alice", ns, "coredump-downloader")
	c := core{namespace: ns, pod: "web-0", container: "app", seed: 1, size: 256 << 20}
	d := f.dump(t, c)
	dir := t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	var stderr bytes.Buffer
	// reach waits until the given part of the core has arrived.
	reach := func(cmd *exec.Cmd, part float64) {
		t.Helper()
		for ; float64(arrived(dir)) < part*float64(d.Status.Size) && cmd.Process.Signal(syscall.Signal(0)) == nil; time.Sleep(time.Millisecond) {
			if ctx.Err() != nil {
				t.Fatalf("no data arrives: %s", stderr.String())
			}
		}
	}
	begin := func(part float64) *exec.Cmd {
		t.Helper()
		stderr.Reset()
		cmd := f.pluginCommand(ctx, alice, dir, "download", "-n", ns, d.Name)
		cmd.Stderr = &stderr
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		reach(cmd, part)
		return cmd
	}
	kill := func(cmd *exec.Cmd) {
		t.Helper()
		_ = cmd.Process.Kill()
		if err := cmd.Wait(); err == nil {
			t.Fatal("the download completed before it was killed, so the test has no result")
		}
	}
	for i := range 5 {
		kill(begin(0.1 * float64(i+1)))
	}
	cmd := begin(0.55)
	_ = cmd.Process.Signal(syscall.SIGINT)
	var ended *exec.ExitError
	if err := cmd.Wait(); !errors.As(err, &ended) || ended.ExitCode() != 130 {
		t.Fatalf("interrupted: %v", err)
	}
	cmd = begin(0.6)
	_ = cmd.Process.Signal(syscall.SIGSTOP) // like a suspended laptop, for longer than the timeout of kube-apiserver
	f.system.Stop()
	f.startAPIServer(ctx, t)
	select {
	case <-time.After(timeout + time.Second): // not a synchronization: this is the time of the suspension
	case <-ctx.Done():
	}
	_ = cmd.Process.Signal(syscall.SIGCONT)
	reach(cmd, 0.7)
	kill(cmd)
	cmd = begin(0.8)
	if err := f.cluster.RestartAPIServer(ctx, timeout); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("the download failed: %v: %s", err, stderr.String())
	}
	out, _ := f.runPlugin(t, 0, alice, dir, "download", "-n", ns, d.Name) // already complete
	if sum := shell(t, dir, "", "sha256sum < "+strings.TrimSpace(out)); !strings.HasPrefix(sum, c.sum()) {
		t.Errorf("SHA-256 %s, want %s", sum, c.sum())
	}
	if left := shell(t, dir, "", "ls"); left != filepath.Base(strings.TrimSpace(out))+"\n" {
		t.Errorf("remaining files: %s", left)
	}
	// A kill loses the requests in progress. For a small dump, this is a large part; make bench
	// measures a large dump.
	if sent, most := f.sent(t), d.Status.StoredSize*2; sent > most {
		t.Errorf("%d bytes were sent for an object of %d", sent, d.Status.StoredSize)
	}
}

// sent returns the number of sent bytes in the log of apiserver.
func (f *fixture) sent(t *testing.T) (n int64) {
	t.Helper()
	n, err := cluster.Sent(f.cluster.Dir)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// arrived returns the size of the unfinished file in bytes.
func arrived(dir string) (n int64) {
	parts, _ := filepath.Glob(filepath.Join(dir, "*.part"))
	for _, part := range parts {
		if info, err := os.Stat(part); err == nil {
			n += info.Size()
		}
	}
	return n
}
