// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/test/cluster"
)

// The cgroup of the process contains a container of one pod and the UID of another, so kernel and
// runtime disagree.
func TestUnidentifiedDumpsAreStoredButNotServed(t *testing.T) {
	f := &shared
	f.deploy(t, pipe)
	ns := f.namespace(t, "victim")
	user := f.user(t, ns)
	f.create(t, pipe, crashing(ns, "victim", "/reader", "/nothing"))
	var victim *corev1.Pod
	f.awaitPod(t, ns, "victim", func(pod *corev1.Pod) bool {
		victim = pod
		return podRunning(pod)
	})
	_, id, _ := strings.Cut(victim.Status.ContainerStatuses[0].ContainerID, "://")
	before := f.admin(t, "get", "coredumps", "-A", "-o", "name")
	counted := f.metrics(t)

	const crashInCgroup = `group=$(findmnt -fnt cgroup2 -o TARGET)/kubepods/podaaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee/$1
		mkdir -p "$group"
		(echo 0 >"$group/cgroup.procs"; exec "$2" -m 3) || kill -l $?
		rmdir "$group" "${group%/*}"`
	if signal, err := onNode(crashInCgroup, id, program("crash")); err != nil || signal != "SEGV\n" {
		t.Fatalf("the process ended with the signal %q (%v), want SEGV", signal, err)
	}

	f.awaitCount(t, counted, `coredump_nodehandler_captured_total{namespace="_unknown"}`, 1)
	await(t, func(context.Context) error {
		var kept []string
		err := filepath.WalkDir(filepath.Join(f.store.Data(), "_unknown", cluster.NodeName), func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() {
				kept = append(kept, path)
			}
			return err
		})
		if err == nil && len(kept) < 2 { // the record is written last
			err = fmt.Errorf("objects in the bucket: %v", kept)
		}
		return err
	})
	if after := f.admin(t, "get", "coredumps", "-A", "-o", "name"); after != before {
		t.Errorf("dumps after the crash:\n%sbefore:\n%s", after, before)
	}
	if list := f.admin(t, "get", "--raw", api+"/namespaces/_unknown/coredumps"); !strings.Contains(list, `"items":[]`) {
		t.Errorf("the API serves the namespace _unknown: %s", list)
	}
	victim.ObjectMeta = metav1.ObjectMeta{Namespace: ns, Name: "victim"}
	f.awaitDumps(t, user, victim, 0)
}
