// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/crash"
	"example.io/coredump/test/required"
)

// TestKernelCoreOpensInGDBAfterDownload crashes a program, so that the kernel writes its core, and
// opens the downloaded dump with gdb.
func TestKernelCoreOpensInGDBAfterDownload(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("setting core_pattern needs root")
	}
	f := &shared
	ns := f.namespace(t, "kernel")
	alice := f.user(t, "kernel-alice", ns, "coredump-downloader")
	work := t.TempDir()
	program, err := crash.Build(f.repo, work)
	if err != nil {
		t.Fatal(err)
	}
	into := filepath.Join(f.handler.Dir, ns, "web-0", "app")
	if err := os.MkdirAll(into, 0o755); err != nil {
		t.Fatal(err)
	}
	// The node handler must not remove the core before the test has read it.
	if err := f.handler.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	resume := func() { _ = f.handler.Signal(syscall.SIGCONT) }
	defer resume()
	err = crash.WithPattern(into, "core-%e-%t-%p-%s", func() error {
		_, err := crash.Run(work, program, "8")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	cores, _ := filepath.Glob(filepath.Join(into, "core-crasher-*"))
	if len(cores) != 1 {
		t.Fatalf("cores: %v, want one", cores)
	}
	want := fileSum(t, cores[0])
	resume()

	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	err = cluster.Poll(ctx, func(ctx context.Context) error {
		list, err := f.list(ctx, alice, "-n", ns)
		if err == nil && len(list.Items) != 1 {
			err = os.ErrNotExist
		}
		return err
	})
	if err != nil {
		t.Fatalf("wait for the dump: %v\n%s", err, f.handler.Tail())
	}
	awaitRemoved(t, cores[0])
	archive, err := f.kubectl(t, alice, "get", "--raw", dumpPath(ns, "web-0", "?container=app"))
	if err != nil {
		t.Fatal(err)
	}
	if got := values(untar(t, archive, "-z")); !slices.Equal(got, []string{want}) {
		t.Fatalf("SHA-256 %v, want %s", got, want)
	}
	shell(t, work, archive, "tar -xzf -")
	out := shell(t, work, "", "gdb -nx -batch -ex bt "+program+" app/core-crasher-*-11 2>&1")
	contains(t, out, "main.checkout", "main.main")

	if err := logged(f.handler.Process, "[coredump] Uploaded dump"); err != nil {
		t.Errorf("no log line with the keyword: %v", err)
	}
	record := shell(t, work, "", "cat app/core-crasher-*.json")
	contains(t, record, `"executable": "`+program+`"`, `"signalName": "SIGSEGV"`, `"identity": "claimed"`, `"clusterName": "test"`, want)
}

// A pod writes its core there if it mounts the whole directory.
func TestCoreDirectlyInTheDumpDirectoryCausesAnEvent(t *testing.T) {
	f := &shared
	name := filepath.Join(f.handler.Dir, "core-secret-1700000000-7-11")
	required.NoError(t, os.WriteFile(name, core{}.bytes(), 0o600))
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	var event string
	err := cluster.Poll(ctx, func(context.Context) error {
		event = f.admin(t, "get", "events", "-n", "default", "--field-selector=reason=CoreDumpFileQuarantined",
			"-o=jsonpath={range .items[*]}{.involvedObject.name}: {.message}{end}")
		if event == "" {
			return errors.New("there is no such Event")
		}
		return nil
	})
	if err != nil {
		t.Fatalf("wait for CoreDumpFileQuarantined: %v\n%s", err, f.handler.Tail())
	}
	contains(t, event, "node-1: A file goes to "+f.handler.Dir+"/.aside (unidentified).")
	if strings.Contains(event, "secret") {
		t.Errorf("the Event is %q, want it without the name of the file", event)
	}
}

func fileSum(t *testing.T, name string) string {
	t.Helper()
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	h := sha256.New()
	if _, err := io.Copy(h, file); err != nil {
		t.Fatal(err)
	}
	return hex.EncodeToString(h.Sum(nil))
}
