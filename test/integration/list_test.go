// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestKubectlGetExplainAndDescribe(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "list")
	alice := f.user(t, "list-alice", ns, "coredump-viewer")
	uid := f.pod(t, ns, "web-0", "app")
	first := f.dump(t, core{namespace: ns, pod: "web-0", container: "app", seed: 1, size: 1 << 20})
	f.dump(t, core{namespace: ns, pod: "web-0", container: "sidecar", seed: 2, size: 1 << 20})
	f.dump(t, core{namespace: ns, pod: "db-0", container: "app", seed: 3, size: 2 << 20})

	t.Run("discovery lists both resources with their verbs", func(t *testing.T) {
		out, err := f.kubectl(t, alice, "api-resources", "--api-group=coredump.example.io", "-o", "wide")
		if err != nil {
			t.Fatal(err)
		}
		contains(t, out, "coredumps", "coredumpendpoints", "CoreDump", "CoreDumpEndpoint", "get,list,watch")
		if strings.Contains(out, "delete") {
			t.Errorf("the resource has the verb delete, so its dumps would be deleted with their namespace\n%s", out)
		}
	})
	t.Run("get prints a table", func(t *testing.T) {
		out, err := f.kubectl(t, alice, "get", "coredumps", "-n", ns)
		if err != nil {
			t.Fatal(err)
		}
		header, _, _ := strings.Cut(out, "\n")
		if got := strings.Fields(header); !slices.Equal(got, []string{"NAME", "EXECUTABLE", "ERROR", "CRASHED", "IN", "SIZE", "AGE"}) {
			t.Errorf("columns %v", got)
		}
		contains(t, out, "web-0", "sidecar", "db-0", "SIGSEGV", first.Name)
		if n := strings.Count(strings.TrimSpace(out), "\n"); n != 3 {
			t.Errorf("%d rows, want 3\n%s", n, out)
		}
	})
	t.Run("wide adds pod, container, node, stored size, truncation and pod UID", func(t *testing.T) {
		out, err := f.kubectl(t, alice, "get", "coredumps", "-n", ns, "-o", "wide")
		if err != nil {
			t.Fatal(err)
		}
		contains(t, out, "POD", "CONTAINER", "NODE", "STORED", "TRUNCATED", "POD-UID", "node-1", uid)
	})
	t.Run("endpoints are tables too", func(t *testing.T) {
		out, err := f.kubectl(t, alice, "get", "coredumpendpoints", "-n", ns)
		if err != nil {
			t.Fatal(err)
		}
		contains(t, out, "web-0", "db-0", "app,sidecar")
	})
	t.Run("explain describes the fields", func(t *testing.T) {
		out, err := f.kubectl(t, alice, "explain", "coredumps.spec.podUID")
		if err != nil {
			t.Fatal(err)
		}
		contains(t, out, "UID of the pod")
	})
	t.Run("describe prints the record", func(t *testing.T) {
		out, err := f.kubectl(t, alice, "describe", "coredump", "-n", ns, first.Name)
		if err != nil {
			t.Fatal(err)
		}
		contains(t, out, "SIGSEGV", "node-1", uid, first.Status.SHA256, "claimed")
	})
	t.Run("options select dumps", func(t *testing.T) {
		for option, want := range map[string]int{"--selector=app=web-0": 2, "--field-selector=spec.podName=db-0": 1, "--chunk-size=1": 3} {
			if got := f.names(t, alice, "-n", ns, option); len(got) != want {
				t.Errorf("%s: %q, want %d dumps", option, got, want)
			}
		}
		_, err := f.kubectl(t, alice, "get", "coredumps", "-n", ns, "--field-selector", "spec.signal=11")
		wantError(t, err, "spec.signal must be a name such as SIGSEGV; to select a number, use spec.process.signal")
	})
	t.Run("the error for the name of a pod refers to its endpoint", func(t *testing.T) {
		_, err := f.kubectl(t, alice, "get", "coredump", "-n", ns, "web-0")
		wantError(t, err, "web-0 is a pod: see coredumpendpoints")
	})
	t.Run("watch lasts until the request timeout", func(t *testing.T) {
		const timeout = 5 * time.Second
		ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
		defer cancel()
		began := time.Now()
		out, err := f.cluster.Kubectl(ctx, alice, "get", "coredumps", "-n", ns, "--watch", "--request-timeout="+timeout.String())
		if err != nil || time.Since(began) < timeout {
			t.Errorf("kubectl get --watch ended after %v with the error %v, want no error after %v", time.Since(began), err, timeout)
		}
		contains(t, string(out), first.Name)
	})
}
