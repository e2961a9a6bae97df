// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

// varying matches the IDs of dumps, the time and the PID in an archive, and the sizes of objects.
var varying = regexp.MustCompile(`(?m)\d{8}t\d{6}z-[0-9a-f]{10}|\d{10}-\d+|^ *\d+ `)

// rcloneConfig defines the remote s3, for an endpoint and the two keys.
const rcloneConfig = "[s3]\ntype = s3\nprovider = Other\nendpoint = %s\naccess_key_id = %s\nsecret_access_key = %s\n"

// TestWayOfACoreInTheREADME runs its session as an administrator. The output must be that of the
// document, except for IDs and sizes. With E2E_UPDATE=1, the test writes it there instead.
func TestWayOfACoreInTheREADME(t *testing.T) {
	required.Programs(t, "rclone")
	f := alone(t)
	for user, namespace := range map[string]string{"alice": f.namedNamespace(t, shop), "mallory": f.namespace(t, "other")} {
		f.admin(t, "create", "rolebinding", "-n", namespace, user, "--clusterrole=coredump-downloader", "--user="+user)
	}
	f.cartCrashes(t)

	home := t.TempDir()
	config := fmt.Sprintf(rcloneConfig, f.store.Endpoint, os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY"))
	required.NoError(t, os.WriteFile(filepath.Join(home, ".rclone.conf"), []byte(config), 0o600))
	shell := newShell(t, home, f.cluster.Assets+":/usr/bin:/bin")
	shell.run(t, "export KUBECONFIG="+f.cluster.Admin)
	for _, c := range transcript.Owned(t) {
		out := transcript.Screen(shell.run(t, c.Line))
		if os.Getenv("E2E_UPDATE") != "" {
			c.Update(t, out)
		} else if varying.ReplaceAllString(out, "*") != varying.ReplaceAllString(c.Output, "*") {
			t.Errorf("%s: $ %s\nprinted:\n%s\ndocumented:\n%s", c.Path, c.Line, out, c.Output)
		}
	}
}

// cartCrashes stores two dumps, one on each way into the watched directory. That of cart-1 comes
// from corepipe. That of cart-0 is an old file.
func (f *fixture) cartCrashes(t *testing.T) {
	t.Helper()
	pod := f.create(t, pipe, crashing(shop, "cart-1", "/crash", "-m", "8"))
	dump := f.awaitDump(t, pipe, f.cluster.Admin, pod)
	core, err := f.get(t.Context(), f.cluster.Admin, api+"/namespaces/"+shop+"/coredumps/"+dump.Name+"/dump?format=core")
	required.NoError(t, err)
	f.storeOldCore(t, f.store.Data(), shop, core)
}

// storeOldCore lets the node upload a core of cart-0 from 40 days ago, at the path that a pod
// mounts. data is the directory with the objects of the store.
func (f *fixture) storeOldCore(t *testing.T, data, namespace string, core []byte) {
	t.Helper()
	mounted := filepath.Join(watched, namespace, "cart-0", container)
	required.NoError(t, os.MkdirAll(mounted, 0o755))
	t.Cleanup(func() { required.NoError(t, os.RemoveAll(filepath.Join(watched, namespace))) })
	crashed := time.Now().AddDate(0, 0, -40)
	name := fmt.Sprintf("core-crash-%d-1-11", crashed.Unix())
	required.NoError(t, os.WriteFile(filepath.Join(mounted, name), core, 0o600))
	await(t, func(ctx context.Context) error {
		dumps, err := f.dumps(ctx, f.cluster.Admin, namespace, "cart-0")
		if err == nil && len(dumps) == 0 {
			return errNoDump
		}
		return err
	})
	// gc keeps a dump for a day after its upload, and the store reports the times of these files.
	objects, err := filepath.Glob(filepath.Join(data, namespace, "cart-0", container, "*"))
	required.NoError(t, err)
	for _, object := range objects {
		required.NoError(t, os.Chtimes(object, crashed, crashed))
	}
}
