// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestSlowSnapshotsOfOneTenantLeaveSlotsToAnother(t *testing.T) {
	f := &shared
	f.deploy(t, pipe)
	f.load(t, poolImage)
	slow := f.namespace(t, "slow-snapshots")
	names := []string{"a", "b", "c", "d"}
	for _, name := range names {
		f.create(t, pipe, pool(slow, name, "reserve", "4000"))
	}
	defer func() {
		f.admin(t, "delete", "pod", "-n", slow, "--all")
		await(t, func(context.Context) error { return emptySpool() })
	}()
	other := f.startDeadlock(t, pipe, f.namespace(t, "quick-snapshots"), "cpp", 1)
	for _, name := range names {
		f.awaitPod(t, slow, name, podRunning)
	}
	// running returns the number of slow snapshots that have a record, but no core yet.
	running := func() int {
		return strings.Count(f.admin(t, "get", "podcrashes", "-n", slow, "-o", "jsonpath={.items[*].status.core.state}"), "Pending")
	}
	f.admin(t, "annotate", "pod", "-n", slow, "--all", "coredump.example.io/snapshot=app")
	await(t, func(context.Context) error {
		if n := running(); n < 2 {
			return fmt.Errorf("%d slow snapshots run, want 2", n)
		}
		return nil
	})

	f.admin(t, "annotate", "pod", "-n", other.Namespace, other.Name, "coredump.example.io/snapshot=app")
	f.awaitDumps(t, f.cluster.Admin, other, 1)
	if n := running(); n != 2 {
		t.Errorf("%d slow snapshots run, want 2 of the 4", n)
	}

	// The pause between two snapshots does not end with the annotation.
	f.admin(t, "annotate", "pod", "-n", slow, "--all", "coredump.example.io/snapshot-")
	f.admin(t, "annotate", "pod", "-n", other.Namespace, other.Name, "coredump.example.io/snapshot-")
	await(t, func(context.Context) error {
		_, err := onNode(`test ! -e "$1/.spool/snapshots/$2.json"`, watched, other.UID)
		return err
	})
	f.admin(t, "annotate", "pod", "-n", other.Namespace, other.Name, "coredump.example.io/snapshot=app")
	both := f.awaitDumps(t, f.cluster.Admin, other, 2)
	// Records have whole seconds, and the first stop can be late on a busy node.
	if pause := both[0].Spec.Process.Time.Sub(both[1].Spec.Process.Time.Time).Abs(); pause < 8*time.Second {
		t.Errorf("the snapshots are %v apart, want ten seconds", pause)
	}
}
