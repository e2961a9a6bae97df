// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"testing"
	"time"

	"example.io/coredump/test/cluster"
)

func TestAPIServerWithTheClusterRoleOfRelease3dd5ff1(t *testing.T) {
	t.Parallel()
	f := newFixture(t, cluster.Options{})
	f.admin(t, "patch", "clusterrole", "coredump-apiserver", "--type=json", `--patch=[{"op":"replace","path":"/rules/0/verbs","value":["get"]}]`)
	ns := f.namespace(t, "upgraded")
	f.storeCrash(t, f.newCrash(t, ns, time.Now()))
	out, _ := f.runPlugin(t, 0, f.cluster.Admin, t.TempDir(), "list", "-A", "--group")
	contains(t, out, ns, "parse_header")
}
