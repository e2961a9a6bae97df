// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/util/debugid"
	"example.io/coredump/test/required"
)

func TestDebugFilesOutliveTheImage(t *testing.T) {
	for _, m := range []mode{pipe, socket} {
		t.Run(string(m.mode), func(t *testing.T) {
			shared.deploy(t, m.with(exactHourlyLimits))
			shared.awaitReady(t)
			t.Run("package of Debian", func(t *testing.T) { shared.testDebugPackage(t, m) })
			t.Run("large files", func(t *testing.T) { shared.testLargeDebugFile(t, m) })
		})
	}
}

// storingNamespace returns a namespace with a value of the label store-modules, and its user.
func (f *fixture) storingNamespace(t *testing.T, value string) (ns, user string) {
	t.Helper()
	ns = f.namespace(t, "symbols")
	f.admin(t, "label", "namespace", ns, "coredump.example.io/store-modules="+value)
	return ns, f.user(t, ns)
}

// storedModule returns the description of a module in the store, or nil.
func (f *fixture) storedModule(ns, id string) os.FileInfo {
	found, _ := filepath.Glob(filepath.Join(f.store.Data(), "_modules", ns, "*", id+".json"))
	if len(found) == 0 {
		return nil
	}
	info, _ := os.Stat(found[0])
	return info
}

// awaitModules waits until a namespace has the modules with the IDs.
func (f *fixture) awaitModules(t *testing.T, ns string, ids ...string) {
	t.Helper()
	await(t, func(context.Context) error {
		if i := slices.IndexFunc(ids, func(id string) bool { return f.storedModule(ns, id) == nil }); i >= 0 {
			return fmt.Errorf("namespace %s lacks the module %s", ns, ids[i])
		}
		return nil
	})
}

// expectPlugin runs the plugin, which must succeed and print the texts. It returns the output.
func (f *fixture) expectPlugin(t *testing.T, user string, texts []string, args ...string) string {
	t.Helper()
	stdout, stderr, code := f.runPlugin(t, user, args...)
	out := stderr + stdout
	if code != 0 || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		t.Errorf("%q exits with %d, want 0 and %q:\n%s", args, code, texts, out)
	}
	return out
}

// The limit on the size of files ends tftp with SIGXFSZ, when it prints its prompt.
func (f *fixture) testDebugPackage(t *testing.T, m mode) {
	root := os.Getenv("COREDUMP_DEBUG_PACKAGES")
	if root == "" {
		required.Missing(t, "the image needs packages of Debian")
	}
	id := dumpfiles.BuildID(root + "/usr/bin/tftp")
	debugFile := "/usr/lib/debug/" + debugid.Path(id)
	name := "registry.example.com/tftp:" + string(m.mode)
	i := imageWith(t, "sh", "chmod", "cp", "rm")
	for _, file := range []string{"/usr/bin/tftp", debugFile} {
		i.Files[file[1:]] = root + file
	}
	required.NoError(t, f.node.LoadImage(t.Context(), name, i))
	var pods []*corev1.Pod
	crash := func(ns, user, podName, prepare string) {
		pod := crashing(ns, podName, "sh", "-ec", prepare+"; (ulimit -f 0; exec /usr/bin/tftp -m binary >/out); exit 1")
		pod.Spec.Containers[0].Image = name
		pods = append(pods, f.create(t, m, pod))
		f.awaitDumps(t, user, pods[len(pods)-1], 1)
	}
	disabled, disabledUser := f.storingNamespace(t, "disabled")
	crash(disabled, disabledUser, "tftp", "true")
	other, otherUser := f.storingNamespace(t, "enabled")
	crash(other, otherUser, "private", "chmod 600 "+debugFile)
	crash(other, otherUser, "another-build", "cp $(command -v sh) "+debugFile)
	crash(other, otherUser, "tftp", "rm "+debugFile)
	ns, user := f.storingNamespace(t, "enabled")
	crash(ns, user, "tftp", "true")
	f.awaitModules(t, ns, id, debugid.File(id))
	first := f.storedModule(ns, debugid.File(id))
	crash(ns, user, "again", "true")

	debug := func(ns string, flags ...string) []string {
		return slices.Concat([]string{"debug", "tftp", "-n", ns}, flags,
			[]string{"--", "-batch", "-ex", "frame function setpeer", "-ex", "x/i $pc", "-ex", "print *mode", "-ex", "echo"})
	}
	values := []string{" in setpeer (argc=1, ", `"octet"`, "main.c:"}
	f.load(t, toolImage)
	f.grant(t, disabled, "create,get,delete", "pods")
	f.grant(t, disabled, "create", "pods/exec")
	f.expectPlugin(t, disabledUser, values, debug(disabled, "--debugger-image="+toolImage)...)

	for _, pod := range pods {
		f.admin(t, "delete", "pod", "-n", pod.Namespace, pod.Name)
	}
	required.NoError(t, f.node.RemoveImage(t.Context(), name))
	f.expectInfo(t, user, ns, "tftp", `main\.c:\d+`)
	for _, flag := range []string{"--download=false", "--dir=" + t.TempDir()} {
		if out := f.expectPlugin(t, user, values, debug(ns, flag)...); strings.Contains(out, "add    %al,(%rax)") {
			t.Errorf("debug %s prints zeros, want the code of the program:\n%s", flag, out)
		}
	}
	saved := t.TempDir()
	f.expectPlugin(t, user, nil, "download", "tftp", "-n", ns, "--with-programs", "-o", saved)
	if found, _ := filepath.Glob(saved + "/*.files/sysroot" + debugFile); len(found) != 1 {
		t.Errorf("--with-programs has not saved %s", debugFile)
	}

	f.awaitModules(t, other, id)
	f.expectPlugin(t, otherUser, []string{"/usr/bin/tftp has no debug information", `No symbol`}, debug(other)...)
	for _, ns := range []string{disabled, other} {
		if found, _ := filepath.Glob(filepath.Join(f.store.Data(), "_modules", ns, "*", debugid.Prefix+"*")); len(found) > 0 {
			t.Errorf("the store has %q, want no debug file for that namespace", found)
		}
	}
	if now := f.storedModule(ns, debugid.File(id)); !now.ModTime().Equal(first.ModTime()) {
		t.Error("the second crash has stored the debug file again")
	}
}

// The core, the program and its debug file are uploaded at the same time, and cannot be compressed.
func (f *fixture) testLargeDebugFile(t *testing.T, m mode) {
	const name = "registry.example.com/large-symbols:1"
	program := filepath.Join(t.TempDir(), "crash")
	stacktest.Run(t, "sh", "-ec", `objcopy --only-keep-debug $1 $0.debug; head -c 160M /dev/urandom >$0.noise
		cat $0.noise >>$0.debug; objcopy --strip-all --add-gnu-debuglink=$0.debug $1 $0; cat $0.noise >>$0`, program, dir+"/crash")
	required.NoError(t, f.node.LoadImage(t.Context(), name, image.Image{Files: map[string]string{"crash": program, "crash.debug": program + ".debug"}}))
	ns, user := f.storingNamespace(t, "enabled")
	pod := crashing(ns, "large", "/crash", "-m", "160")
	pod.Spec.Containers[0].Image = name
	f.awaitDumps(t, user, f.create(t, m, pod), 1)
	id := dumpfiles.BuildID(program)
	f.awaitModules(t, ns, id, debugid.File(id))
	for _, pid := range nodeHandlers() {
		checkMemory(t, pid)
	}
}

func TestGDBInAPodPrintsNoStaleRegisterOfGo(t *testing.T) {
	f := sideBySide(t)
	f.load(t, toolImage)
	const name = "registry.example.com/goregisters:1"
	i := imageWith(t, "sh")
	i.Files["shop"] = stacktest.BuildGo(t, filepath.Join(f.repo, "pkg/plugin/commands/debug/testdata/registers.go"))
	required.NoError(t, f.node.LoadImage(t.Context(), name, i))
	ns := f.namespace(t, "registers")
	user := f.user(t, ns)
	f.grant(t, ns, "create,get,delete", "pods")
	f.grant(t, ns, "create", "pods/exec")
	pod := crashing(ns, "shop", "sh", "-c", "GOTRACEBACK=crash /shop index; exit 1")
	pod.Spec.Containers[0].Image = name
	f.awaitDumps(t, user, f.create(t, pipe, pod), 1)
	out := f.expectPlugin(t, user, []string{"main.pick (o=<optimized out>, index=<optimized out>", "id=4711"},
		"debug", "shop", "-n", ns, "--debugger-image="+toolImage, "--", "-batch", "-ex", "bt")
	if strings.Contains(out, "wrong values") {
		t.Errorf("debug warns about wrong values:\n%s", out)
	}
}
