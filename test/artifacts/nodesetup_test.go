// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"

	nodehandler "example.io/coredump/cmd/nodehandler/app"
	"example.io/coredump/test/required"
)

const nodeSetupPattern = "/var/coredump/core-%e-%t-%p-%s"

// fakeNode is a directory with ordinary files in place of a node's kernel settings.
type fakeNode struct {
	t    *testing.T
	root string
}

func newFakeNode(t *testing.T, pattern string) fakeNode {
	t.Helper()
	n := fakeNode{t, t.TempDir()}
	for _, dir := range []string{"proc/sys/kernel/random", "run/coredump", "var/coredump"} {
		required.NoError(t, os.MkdirAll(filepath.Join(n.root, dir), 0o755))
	}
	n.write("proc/sys/kernel/random/boot_id", "id\n")
	n.setPattern(pattern)
	return n
}

func (n fakeNode) write(name, content string) {
	n.t.Helper()
	required.NoError(n.t, os.WriteFile(filepath.Join(n.root, name), []byte(content), 0o644))
}

func (n fakeNode) setPattern(pattern string) { n.write("proc/sys/kernel/core_pattern", pattern+"\n") }

func (n fakeNode) wantPattern(after, want string) {
	n.t.Helper()
	got, err := os.ReadFile(filepath.Join(n.root, "proc/sys/kernel/core_pattern"))
	if err != nil || string(got) != want+"\n" {
		n.t.Errorf("after %s, core_pattern is %q (%v), want %q", after, got, err, want)
	}
}

// setUp runs the init container of the component node-setup. TestComponentsCorrespondToValues
// checks that the chart has the same one.
func (n fakeNode) setUp() {
	n.t.Helper()
	manifest, err := os.ReadFile("components/node-setup/init-container.yaml")
	required.NoError(n.t, err)
	command := pod(n.t, decode(n.t, manifest), "nodehandler").Spec.InitContainers[0].Command
	below := strings.NewReplacer(" /proc/", " "+n.root+"/proc/", " /run/", " "+n.root+"/run/", " /var/", " "+n.root+"/var/")
	run(n.t, command[0], command[1], below.Replace(command[2]))
	n.wantPattern("node-setup", nodeSetupPattern)
}

// uninstall runs "nodehandler uninstall", and returns its output.
func (n fakeNode) uninstall() string {
	n.t.Helper()
	var out bytes.Buffer
	cmd := nodehandler.NewCommand(n.t.Context())
	cmd.SetOut(&out)
	cmd.SetArgs([]string{"uninstall", "--host-root=" + n.root, "--proc-sys=" + n.root + "/proc/sys", "/var/coredump"})
	required.NoError(n.t, cmd.Execute())
	if _, err := os.Stat(filepath.Join(n.root, "run/coredump")); !os.IsNotExist(err) {
		n.t.Errorf("after uninstall, Stat(/run/coredump) returns %v, want it removed", err)
	}
	return out.String()
}

func TestUninstallRestoresThePatternThatNodeSetupHasReplaced(t *testing.T) {
	for _, earlier := range []string{
		"core", "", "|/bin/false", "-n", ` a\n  "$(b)" * `, "/var/crash/core-%e-%t-%p-%s",
		"|/usr/share/apport/apport -p%p -s%s -- %E", "|/usr/lib/systemd/systemd-coredump %P %u %g %s %t %c %h",
	} {
		n := newFakeNode(t, earlier)
		n.setUp()
		n.setUp() // for the next pod
		for _, want := range []int{1, 0} {
			if out := n.uninstall(); strings.Count(out, "Restored") != want || strings.Contains(out, "Kept") {
				t.Errorf("for %q, uninstall prints %q, want %d restored settings, and nothing kept", earlier, out, want)
			}
			n.wantPattern("uninstall", earlier)
		}
	}
}

func TestUninstallSaysWhyItKeepsAPattern(t *testing.T) {
	const unknown = "no earlier one is saved"
	for name, c := range map[string]struct {
		earlier       string
		before, after func(fakeNode)
		kept, reason  string
	}{
		"prepared by 0.11.0": {earlier: nodeSetupPattern, kept: nodeSetupPattern, reason: unknown},
		"a socket":           {earlier: "@/run/systemd/coredump", kept: nodeSetupPattern, reason: unknown},
		"corepipe":           {earlier: "|/opt/coredump/corepipe-0123456789ab %P", kept: nodeSetupPattern, reason: unknown},
		"saving has failed": {earlier: "core", kept: nodeSetupPattern, reason: unknown,
			before: func(n fakeNode) { required.NoError(t, os.Remove(n.root+"/run/coredump")) }},
		"the disk was full": {earlier: "core", kept: nodeSetupPattern, reason: unknown,
			after: func(n fakeNode) { n.write("run/coredump/core_pattern", "co") }},
		"another program": {earlier: "core", kept: "/other/core-%e-%t-%p-%s", reason: "another program",
			after: func(n fakeNode) { n.setPattern("/other/core-%e-%t-%p-%s") }},
	} {
		n := newFakeNode(t, c.earlier)
		if c.before != nil {
			c.before(n)
		}
		n.setUp()
		if c.after != nil {
			c.after(n)
		}
		if out, want := n.uninstall(), `Kept core_pattern "`+c.kept+`": `+c.reason; !strings.HasPrefix(out, want) {
			t.Errorf("%s: uninstall prints %q, want %q", name, out, want)
		}
		n.wantPattern(name, c.kept)
	}
}

func TestNodeSetupAndUninstallCanBeRepeatedAfterAKill(t *testing.T) {
	// A kill leaves the host's pattern, and a saved one that is empty or complete.
	for _, saved := range []string{"", "core\n"} {
		for _, setUpAgain := range []bool{true, false} {
			n := newFakeNode(t, "core")
			n.write("run/coredump/core_pattern", saved)
			if setUpAgain {
				n.setUp()
			}
			if out := n.uninstall(); strings.Contains(out, "Kept") {
				t.Errorf("with the saved pattern %q, uninstall prints %q, want nothing kept", saved, out)
			}
			n.wantPattern("uninstall", "core")
		}
	}
}

func TestModeFileHasAHookOnlyWithNodeSetup(t *testing.T) {
	t.Parallel()
	if all := jsonText(t, render(t, "--set=capture.mode=file")); strings.Contains(all, "coredump-uninstall") {
		t.Errorf("without nodeSetup, the chart has objects for the uninstallation, want none:\n%s", all)
	}
	all := render(t, "--set=capture.mode=file,capture.nodeSetup=true")
	get[*batchv1.Job](t, all, "coredump-uninstall")
	spec := get[*appsv1.DaemonSet](t, all, "coredump-uninstall").Spec.Template.Spec
	// It must not remove the dump directory, which pods mount.
	want := []string{"/proc/sys/fs /host/proc/sys/fs", "/proc/sys/kernel /host/proc/sys/kernel", "/run /host/run"}
	c := &spec.InitContainers[0]
	if got := mounts(&spec, c); !slices.Equal(got, want) || c.SecurityContext.Privileged == nil {
		t.Errorf("the hook has the mounts %q and %v, want %q, and the privileges of node-setup", got, c.SecurityContext, want)
	}
}
