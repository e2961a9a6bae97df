// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

// TestFileModeRecipe runs the sessions of docs/nodes.md in one shell, which is also on the node.
// A command must print what the document shows. If that shows nothing, the command must succeed.
func TestFileModeRecipe(t *testing.T) {
	required.Programs(t, "busybox")
	f := &shared
	home := f.prepareFileModeRecipe(t)
	before := hostSettings()
	shell := newShell(t, home, filepath.Dir(f.helm)+":"+f.path())
	shell.run(t, "set -o pipefail; export KUBECONFIG="+f.cluster.Admin+" "+strings.Join(f.store.RootEnv(), " "))
	data := filepath.Join(f.store.Data(), "east") // the prefix in the document's URL
	t.Cleanup(func() { required.NoError(t, os.RemoveAll(data)) })
	values := strings.NewReplacer("registry.example.com/coredump", image.Registry,
		"eu-central-1", "us-east-1&endpoint="+f.store.Endpoint,
		"v0.0.0-g0123456789ab", image.Version+",clusterName=test,nodehandler.extraArgs={"+minFree+"}")

	var dump v1alpha1.CoreDump
	for _, c := range transcript.Owned(t) {
		if strings.Contains(c.Line, "create job") {
			pod, err := f.client(t).CoreV1().Pods(shop).Get(t.Context(), "cart", metav1.GetOptions{})
			required.NoError(t, err)
			dump = f.awaitDump(t, file, f.cluster.Admin, pod)
			f.storeOldCore(t, data, corefiletest.Samples()[0].Core)
		}
		out := transcript.Screen(shell.run(t, values.Replace(c.Line)))
		code := strings.TrimSpace(shell.run(t, "echo $?"))
		if c.Output == "" && code != "0" {
			t.Fatalf("%s: $ %s\nexited with %s, want 0:\n%s", c.Path, c.Line, code, out)
		}
		if c.Output != "" && varying.ReplaceAllString(out, "*") != varying.ReplaceAllString(c.Output, "*") {
			t.Errorf("%s: $ %s\nprinted:\n%s\ndocumented:\n%s", c.Path, c.Line, out, c.Output)
		}
	}

	if got := hostSettings(); got != before {
		t.Errorf("the recipe leaves the kernel settings\n%s\nwant\n%s", got, before)
	}
	kept, _ := filepath.Glob(filepath.Join(data, shop, "*", container, "*.core.zst"))
	if len(kept) != 1 || !strings.Contains(kept[0], "/cart/") {
		t.Errorf("after gc, the bucket has the cores %q, want only the new one of cart", kept)
	}
	core, err := os.ReadFile(filepath.Join(home, container, filepath.Base(dump.Spec.Capture.File)))
	required.NoError(t, err)
	if sum := fmt.Sprintf("%x", sha256.Sum256(core)); sum != dump.Status.SHA256 || dump.Status.Truncated {
		t.Errorf("the download has the checksum %s, want the complete core of %+v", sum, dump.Status)
	}
	if _, err := os.Stat(filepath.Join(watched, dump.Spec.Capture.File)); !os.IsNotExist(err) {
		t.Errorf("Stat of the core on the node returns %v, want it removed after the upload", err)
	}
}

// prepareFileModeRecipe leaves a node and a namespace in which no pod can write to the dump
// directory yet. It returns a directory with the artifacts, and with the pod of the document.
func (f *fixture) prepareFileModeRecipe(t *testing.T) (home string) {
	t.Helper()
	f.removeDeployment(t)
	busybox := imageWith(t, "/bin/busybox")
	for _, applet := range []string{"sh", "sleep", "chmod"} {
		busybox.Files["bin/"+applet] = "/bin/busybox"
	}
	required.NoError(t, f.node.LoadImage(t.Context(), "docker.io/library/busybox:1.37", busybox))
	mustRun(t, "install", "--directory", "--mode=755", watched)
	pattern, err := nodeFile(corePattern)
	required.NoError(t, err)
	t.Cleanup(func() {
		_, _ = f.cluster.Helm(context.WithoutCancel(t.Context()), f.helm, "uninstall", "coredump", "--ignore-not-found")
		required.NoError(t, setPattern(strings.TrimSpace(pattern)))
		required.NoError(t, os.RemoveAll(filepath.Join(watched, shop)))
	})
	f.admin(t, "label", "namespace", f.namedNamespace(t, shop), "pod-security.kubernetes.io/enforce=baseline")

	document, err := os.ReadFile(filepath.Join(f.repo, "docs", "nodes.md"))
	required.NoError(t, err)
	_, pod, _ := strings.Cut(string(document), "```yaml\n")
	pod, _, _ = strings.Cut(pod, "```")
	home = t.TempDir()
	required.NoError(t, os.WriteFile(filepath.Join(home, "pod.yaml"), []byte(pod), 0o600))
	required.NoError(t, os.Symlink(filepath.Join(f.repo, "artifacts"), filepath.Join(home, "artifacts")))
	return home
}
