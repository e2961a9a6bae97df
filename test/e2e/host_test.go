// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/cluster"
)

// hostSettings returns the settings that the node handler may change.
func hostSettings() string {
	settings, _ := onNode(`cd /proc/sys; grep "" kernel/core_pattern kernel/core_pipe_limit fs/suid_dumpable`)
	return settings
}

// hostDirs are the directories of the node handler on the host.
var hostDirs = []string{"/opt/coredump", watched, "/run/coredump"}

// hostFiles returns the existing directories and files in hostDirs with their metadata.
func hostFiles() (all []string) {
	for _, top := range hostDirs {
		out, _ := onNode(`find "$1" -path "$1" -print -o -printf '%p %M %s %T@\n'`, top) // fails if it does not exist
		all = append(all, strings.FieldsFunc(out, func(r rune) bool { return r == '\n' })...)
	}
	return all
}

// checkHostRestored fails if the host differs from its state before the installation. Originally
// empty directories of the project may be missing.
func (f *fixture) checkHostRestored(t *testing.T, uninstallLog string) {
	t.Helper()
	if got := hostSettings(); got != f.before {
		t.Errorf("host settings:\n%s\nwant\n%s\noutput of uninstall: %s", got, f.before, uninstallLog)
	}
	got := hostFiles()
	for _, file := range got {
		if !slices.Contains(f.beforeFiles, file) {
			t.Errorf("%s was not removed, want only %q\noutput of uninstall: %s", file, f.beforeFiles, uninstallLog)
		}
	}
	for _, file := range f.beforeFiles {
		if !slices.Contains(got, file) && !slices.Contains(hostDirs, file) {
			t.Errorf("%s was removed\noutput of uninstall: %s", file, uninstallLog)
		}
	}
}

// awaitUploads waits as docs/install.md advises before an uninstallation. A dump is listed before
// the node has stored its last record, and an uninstallation keeps that record on the node.
func (f *fixture) awaitUploads(t *testing.T) {
	t.Helper()
	// The upload of a dump adds a record, so the order matters.
	for _, name := range []string{"coredump_nodehandler_queue_length", "coredump_nodehandler_crash_records_waiting"} {
		await(t, func(ctx context.Context) error {
			all, err := f.scrape(ctx)
			if n, exists := all[name]; err == nil && (!exists || n != 0) {
				err = fmt.Errorf("%s is %v (exported: %t), want 0", name, n, exists)
			}
			return err
		})
	}
}

// uninstall removes the DaemonSet and runs artifacts/uninstall as in docs/install/kustomize.md, or
// uninstalls the chart of the guest. It returns the output of artifacts/uninstall. The next
// deployment starts with an unchanged host.
func (f *fixture) uninstall(t *testing.T) string {
	t.Helper()
	if f.machine == cluster.Guest {
		f.mustHelm(t, "uninstall", "coredump", "--wait", "--timeout="+waitTimeout.String())
		return ""
	}
	f.admin(t, "delete", "daemonset", "-n", cluster.SystemNamespace, "coredump-nodehandler", "--ignore-not-found")
	f.awaitNoHandler(t)
	overlay := filepath.Join(f.deployment.Dir, "artifacts", "uninstall")
	f.admin(t, "wait", "--for=delete", "namespace/coredump-uninstall", "--timeout=2m") // of an earlier call
	f.admin(t, "apply", "-k", overlay)
	_, err := f.cluster.Kubectl(t.Context(), f.cluster.Admin, "rollout", "status", "-n", "coredump-uninstall", "daemonset/coredump-uninstall", "--timeout=2m")
	uninstallLog, _ := f.cluster.Kubectl(t.Context(), f.cluster.Admin, "logs", "-n", "coredump-uninstall", "daemonset/coredump-uninstall", "-c", "uninstall")
	if err != nil {
		t.Errorf("%v\noutput of uninstall: %s", err, uninstallLog)
	}
	f.admin(t, "delete", "-k", overlay, "--wait=false")
	return string(uninstallLog)
}

// awaitHostCore returns the core of a process of the host, which the previous core handler has
// stored: the kernel with hostPattern, or systemd-coredump in the guest.
func (f *fixture) awaitHostCore(t *testing.T, pid int) core {
	t.Helper()
	c := core{path: filepath.Join(hostCores(), fmt.Sprintf("host-crash-%d-%d", syscall.SIGSEGV, pid))}
	await(t, func(context.Context) error {
		if f.machine == cluster.Local {
			_, err := os.Stat(c.path)
			return err
		}
		data, err := onNode(`coredumpctl dump "$1"`, pid)
		if err != nil {
			return err
		}
		c.path = filepath.Join(t.TempDir(), "core")
		return os.WriteFile(c.path, []byte(data), 0o600)
	})
	return c
}

// awaitNoHandler waits until no node handler runs.
func (f *fixture) awaitNoHandler(t *testing.T) {
	t.Helper()
	await(t, func(context.Context) error {
		if pids := nodeHandlers(); len(pids) > 0 {
			return fmt.Errorf("node handlers still run: %v", pids)
		}
		return nil
	})
}

func TestUninstallRestoresHostAfterKillAndUpgrade(t *testing.T) {
	f := &shared
	f.deploy(t, pipe)
	ns := f.namespace(t, "upgraded")
	user := f.user(t, ns)
	first := hostSettings()
	if first == f.before {
		t.Fatalf("the node handler has not changed the settings:\n%s", first)
	}
	f.killNodeHandler(t)
	f.upgrade(t)
	await(t, func(context.Context) error {
		if now := hostSettings(); now == first {
			return fmt.Errorf("still the settings of the previous version:\n%s", now)
		}
		return nil
	})
	checkCore(t, f.download(t, user, f.awaitDump(t, pipe, user, f.create(t, pipe, crashing(ns, "after", "/crash", "-m", "4")))), 4, 1)
	f.awaitUploads(t)
	f.killNodeHandler(t)
	f.checkHostRestored(t, f.uninstall(t))
}

// upgrade updates the node handler to nextVersion.
func (f *fixture) upgrade(t *testing.T) {
	t.Helper()
	f.loadNextVersion(t)
	f.admin(t, "set", "image", "-n", cluster.SystemNamespace, "daemonset/coredump-nodehandler", "nodehandler="+image.Registry+"/nodehandler:"+nextVersion)
	f.admin(t, "rollout", "status", "-n", cluster.SystemNamespace, "daemonset/coredump-nodehandler", "--timeout=2m")
}

// nextVersion differs from the tag of the manifests, so that an upgrade replaces the pods.
const nextVersion = image.Version + "-next"

// loadNextVersion loads images with the tag nextVersion, which have another corepipe.
func (f *fixture) loadNextVersion(t *testing.T) {
	t.Helper()
	bin := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-ldflags", "-s -w -X example.io/coredump/pkg/util/version.version="+nextVersion, "-o", bin, "./cmd/corepipe")
	build.Dir = f.repo
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the next corepipe: %v\n%s", err, out)
	}
	for _, program := range []string{"apiserver", "nodehandler", "corestack", "gc", "kubectl-coredump"} {
		if err := os.Symlink(filepath.Join(f.bin, program), filepath.Join(bin, program)); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.node.LoadPrograms(t.Context(), bin, nextVersion); err != nil {
		t.Fatal(err)
	}
}

// The node handler lets a process of its own crash, with the permissions of its pod.
func TestNodeHandlerVerifiesCorepipeWithoutDump(t *testing.T) {
	f := &shared
	f.deploy(t, pipe)
	await(t, func(ctx context.Context) error {
		log, err := f.cluster.Kubectl(ctx, f.cluster.Admin, "logs", "-n", cluster.SystemNamespace, "daemonset/coredump-nodehandler")
		if err == nil && !strings.Contains(string(log), "Verified that corepipe can store core dumps") {
			err = errors.New("the node handler has not verified corepipe")
		}
		return err
	})
	for _, kind := range []string{"coredumps", "events"} {
		out, err := f.cluster.Kubectl(t.Context(), f.cluster.Admin, "get", kind, "-n", cluster.SystemNamespace)
		if err != nil || strings.Contains(string(out), "SIGABRT") || strings.Contains(string(out), "CoreDump") {
			t.Errorf("%s of the test: %v\n%s", kind, err, out)
		}
	}
}
