// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.io/coredump/test/cluster"
)

func TestStoreOutageDoesNotAffectOtherAPIs(t *testing.T) {
	t.Parallel()
	f := newFixture(t, cluster.Options{})
	ns := f.namespace(t, "outage")
	alice := f.user(t, "alice", ns, "coredump-downloader")
	f.dump(t, core{namespace: ns, pod: "web-0", container: "app", seed: 1})
	checkErrors := func(t *testing.T) {
		for _, path := range []string{api + "/namespaces/" + ns + "/coredumps", api + "/namespaces/" + ns + "/coredumpendpoints", dumpPath(ns, "web-0", "")} {
			_, err := f.kubectl(t, alice, "get", "--raw", path)
			wantError(t, err, "ServiceUnavailable", "the object store does not answer")
		}
	}
	if err := f.store.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	t.Run("errors report a hanging store", checkErrors)
	f.store.Kill()
	t.Run("errors report a stopped store", checkErrors)
	t.Run("discovery works, so a namespace can be deleted", func(t *testing.T) {
		if !f.cluster.HasControllers() {
			t.Fatal("the assets have no kube-controller-manager, which deletes namespaces")
		}
		f.admin(t, "create", "namespace", "short-lived")
		f.admin(t, "delete", "namespace", "short-lived", "--wait", "--timeout=60s")
		f.admin(t, "api-resources", "--api-group=coredump.example.io")
	})
	late := core{namespace: ns, pod: "web-1", container: "app", seed: 2, size: 1 << 20}
	file := late.file(t, f.handler.Dir)
	t.Run("a dump waits on the node, also if the node handler restarts", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
		defer cancel()
		err := cluster.Poll(ctx, func(context.Context) error {
			return logged(f.handler.Process, "web-1")
		})
		if err != nil {
			t.Fatalf("the node handler did not log the failed upload: %v", err)
		}
		f.handler.Kill()
		f.system.Stop()
		if _, err := os.Stat(file); err != nil {
			t.Fatalf("the dump was removed from the node during the outage: %v", err)
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	f.startAPIServer(ctx, t) // discovery must also work after a start without the store
	if err := f.store.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	handler, err := f.system.StartNodeHandler(ctx, f.handler.Dir, "--settle=1s")
	if err != nil {
		t.Fatal(err)
	}
	f.handler = handler
	f.awaitDump(t, late)
	awaitRemoved(t, file)
}

// logged returns nil if a program has logged the text.
func logged(p *cluster.Process, text string) error {
	data, err := os.ReadFile(p.Log)
	if err == nil && !strings.Contains(string(data), text) {
		err = os.ErrNotExist
	}
	return err
}

// awaitRemoved waits until the local file is deleted.
func awaitRemoved(t *testing.T, file string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	err := cluster.Poll(ctx, func(context.Context) error {
		if _, err := os.Lstat(file); os.IsNotExist(err) {
			return nil
		}
		return os.ErrExist
	})
	if err != nil {
		t.Errorf("%s still exists after its upload: %v", file, err)
	}
}
