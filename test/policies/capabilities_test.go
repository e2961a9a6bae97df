// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"k8s.io/component-base/cli"

	"example.io/coredump/cmd/nodehandler/app"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// asNodeHandler is a variable that makes the test binary run the node handler.
const asNodeHandler = "COREDUMP_TEST_BE_NODEHANDLER"

func TestMain(m *testing.M) {
	if os.Getenv(asNodeHandler) != "" {
		os.Exit(cli.Run(app.NewCommand(context.Background())))
	}
	os.Exit(m.Run())
}

// The node handler runs as root with only the capabilities of its manifest. It takes the cores of
// other users, and keeps the group of a shared directory that is prepared as in
// docs/install/stores.md, so that the other programs can read it. The kernel removes the setgid bit
// of new directories if the node handler is not in their group.
func TestNodeHandlerHasNeededCapabilities(t *testing.T) {
	required.Programs(t, "setpriv")
	required.Root(t, "needs root to drop capabilities")
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	capabilities := strings.ReplaceAll(strings.ToLower(fromManifest(t, "base/nodehandler.yaml", `add: \[(.*)\]`)), ", ", ",+")
	group := fromManifest(t, "components/file-store/kustomization.yaml", `supplementalGroups, value: \[(\d+)\]`)
	gid, err := strconv.Atoi(group)
	if err != nil {
		t.Fatal(err)
	}
	store := t.TempDir()
	dir := t.TempDir()
	for _, err := range []error{os.Chown(store, 0, gid), os.Chmod(store, 0o770|os.ModeSetgid)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	createCore(t, dir, "root", 0, 0o755)
	createCore(t, dir, "private", 1000, 0o700)
	createCore(t, dir, "sticky", 1000, 0o777|os.ModeSticky)

	cmd := exec.Command("setpriv", "--groups="+group, "--bounding-set=-all,+"+capabilities, "--inh-caps=-all", "--no-new-privs",
		binary, "--capture=file", "--store=file://"+store, "--kubernetes=off", "--listen-address=", "--node-name=node-1", dir)
	var log bytes.Buffer
	cmd.Env = append(os.Environ(), asNodeHandler+"=1")
	cmd.Stdout = &log
	cmd.Stderr = &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err = cluster.Poll(ctx, func(context.Context) error {
		left, err := filepath.Glob(filepath.Join(dir, "shop/*/app/core-*"))
		if err == nil && len(left) > 0 {
			err = fmt.Errorf("%q are not uploaded", left)
		}
		return err
	})
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	if err != nil {
		t.Fatalf("nodehandler does not work with its capabilities: %v\n%s", err, &log)
	}
	err = filepath.WalkDir(store, func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := os.Stat(name)
		if err == nil && info.Sys().(*syscall.Stat_t).Gid != uint32(gid) {
			t.Errorf("%s has the group %d, want %d", name, info.Sys().(*syscall.Stat_t).Gid, gid)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// fromManifest returns the first submatch of the expression in a file of artifacts.
func fromManifest(t *testing.T, name, expression string) string {
	t.Helper()
	manifest, err := os.ReadFile(filepath.Join("../../artifacts", name))
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(expression).FindSubmatch(manifest)
	if m == nil {
		t.Fatalf("%s does not match %s", name, expression)
	}
	return string(m[1])
}

// createCore creates a complete core of a pod, in a directory with the given owner and mode.
func createCore(t *testing.T, top, pod string, uid int, mode os.FileMode) {
	t.Helper()
	dir := filepath.Join(top, "shop", pod, "app")
	name := filepath.Join(dir, "core-app-1795235701-7-11")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, corefiletest.Core(1<<16, 1), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{os.Chown(name, uid, uid), os.Chown(dir, uid, uid), os.Chmod(dir, mode)} {
		if err != nil {
			t.Fatal(err)
		}
	}
}
