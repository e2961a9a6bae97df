// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// The plugin shows a crash before the upload of its core, and then why there is no core.
func TestPluginShowsACrashWithoutADump(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "plugin-crash")
	alice := f.user(t, "plugin-crash-alice", ns, "coredump-downloader")
	bob := f.user(t, "plugin-crash-bob", "", "")
	f.admin(t, "create", "role", "-n", ns, "release", "--verb=get,list,watch", "--resource=coredumps") // of a release without podcrashes
	f.admin(t, "create", "rolebinding", "-n", ns, "release", "--role=release", "--user=plugin-crash-bob")
	dump := f.dump(t, core{namespace: ns, pod: "web-0", container: "app", seed: 1, size: 1 << 20})
	c := f.newCrash(t, ns, dump.Spec.Process.Time.Add(time.Minute))
	c.Status.Core.Size = 50 << 30
	f.storeCrash(t, c)
	name := c.Name
	dir := t.TempDir()

	out, _ := f.runPlugin(t, 0, alice, dir, "info", "-n", ns, "web-0")
	contains(t, out, name, "pod/web-0: SIGSEGV in parse_header (http.c:212), called from main (main.c:7)\n", "\ncore: not uploaded yet, 50.0Gi\n", "#0  parse_header at /src/http.c:212")
	_, errs := f.runPlugin(t, 4, alice, dir, "download", "-n", ns, name)
	contains(t, errs, "the core of "+name+" is not uploaded yet (50.0Gi)\nTo wait for it, run kubectl coredump download "+name+" -n "+ns+" --wait\n")
	_, errs = f.runPlugin(t, 0, alice, dir, "download", "-n", ns, "web-0")
	contains(t, errs, "warning: pod web-0 crashed again, but the core of "+name+" is not uploaded yet", dump.Name)
	if out, errs = f.runPlugin(t, 0, bob, dir, "list", "-n", ns); !strings.Contains(out, dump.Name) || strings.Contains(out, name) {
		t.Errorf("with the role of a release, list prints\n%s", out)
	}
	contains(t, errs, "your role lacks podcrashes")

	expect := follow(t, f.pluginCommand(t.Context(), alice, dir, "list", "-n", ns, "-w"))
	expect("NAME", "CORE")
	expect(dump.Name)
	expect(name, "parse_header (http.c:212)", "pending")
	c.Status.Core = v1alpha1.CoreStatus{State: v1alpha1.CoreMissing, Reason: "no-space", Message: "the node does not have enough free space"}
	if err := storage.NewCrashes(f.bucket(t)).PutCore(t.Context(), crashKey(t, c), c); err != nil {
		t.Fatal(err)
	}
	expect(name, "none: no-space")
	_, errs = f.runPlugin(t, 4, alice, dir, "download", "-n", ns, name, "--wait")
	contains(t, errs, name+" has no core: the node does not have enough free space\n")
}
