// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

// The users' documents describe this pod. No other test uses its namespace.
const (
	shop      = "shop"
	shopPod   = "checkout"
	shopImage = "registry.example.com/shop/checkout:v1"
	toolImage = "registry.example.com/tools/gdb:1"
)

// transcripts are the documents with console sessions. Later sessions use files of earlier ones.
var transcripts = []string{"docs/getting-started.md", "README.md"}

// TestDocumentedSessionsSucceed runs the console sessions of the transcripts. Commands must print
// something, and an error, only if the document shows it. With E2E_UPDATE=1, the test writes the
// output into the documents instead.
func TestDocumentedSessionsSucceed(t *testing.T) {
	f := &shared
	f.deploy(t, pipe)
	f.loadDebugger(t)
	files := map[string]string{"app/server": program("crash")}
	required.NoError(t, f.node.LoadImage(t.Context(), shopImage, image.Image{Files: files}))
	f.namespace(t, shop)
	users := f.shopUsers(t)
	f.shopCrashes(t)

	shell := newShell(t, filepath.Join(users, "alice"), f.cluster.Assets+":/usr/bin:/bin") // without the plugin, which the document installs
	as := ""
	for _, document := range transcripts {
		path := filepath.Join(f.repo, document)
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		commands := transcript.Commands(string(content))
		if len(commands) == 0 {
			t.Errorf("%s has no commands", document)
		}
		var printed []string
		for _, c := range commands {
			if c.As != as { // not for each command: the next one may print $?
				as = c.As
				shell.run(t, "export KUBECONFIG="+filepath.Join(users, as, ".kube", "config"))
			}
			out := strings.ReplaceAll(transcript.Screen(shell.run(t, c.Line)), users, "/home")
			printed = append(printed, out)
			const failure = "error:"
			same := (out == "") == (c.Output == "") && strings.Contains(out, failure) == strings.Contains(c.Output, failure)
			if !same && os.Getenv("E2E_UPDATE") == "" {
				t.Errorf("%s: $ %s\nprinted:\n%s\ndocumented:\n%s", document, c.Line, out, c.Output)
			}
		}
		if os.Getenv("E2E_UPDATE") != "" {
			if err := os.WriteFile(path, []byte(transcript.Rewrite(string(content), printed)), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// shopUsers creates the users of the document and their home directories. It returns the parent of
// these directories.
func (f *fixture) shopUsers(t *testing.T) string {
	t.Helper()
	home := filepath.Join(dir, "home")
	for name, roles := range map[string][]string{"alice": {"edit", "coredump-downloader"}, "bob": {"view"}} {
		for _, role := range roles {
			f.admin(t, "create", "rolebinding", "-n", shop, name+"-"+role, "--clusterrole="+role, "--user="+name)
		}
		config, err := f.cluster.Kubeconfig(name)
		if err != nil {
			t.Fatal(err)
		}
		copyFile(t, config, filepath.Join(home, name, ".kube", "config"))
	}
	copyFile(t, filepath.Join(f.bin, "kubectl-coredump"), filepath.Join(home, "alice", "Downloads", "kubectl-coredump"))
	copyFile(t, program("crash"), filepath.Join(home, "alice", "server"))
	// gdb prints the line that crashed.
	copyFile(t, filepath.Join(f.repo, "test", "e2e", "crash", "crash.c"), filepath.Join(home, "alice", "crash", "crash.c"))
	return home
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	content, err := os.ReadFile(from)
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, content, 0o700)); err != nil {
		t.Fatal(err)
	}
}

// shopCrashes crashes the pod of the document and waits until everything in the document exists.
func (f *fixture) shopCrashes(t *testing.T) {
	t.Helper()
	pod := crashing(shop, shopPod, "/app/server", "-m", "8", "-t", "3")
	pod.Spec.Containers[0].Image = shopImage
	pod.Labels = map[string]string{"app": shopPod}
	f.create(t, pipe, distroless(pod))
	f.awaitPod(t, shop, shopPod, podEnded)
	await(t, func(ctx context.Context) error {
		dumps, err := f.dumps(ctx, f.cluster.Admin, shop, shopPod)
		if err == nil && len(dumps) == 0 {
			err = errNoDump
		}
		return errors.Join(err, f.event(ctx, shop, shopPod, "CoreDumpCaptured"))
	})
	// Kubernetes aggregates new roles after a short time.
	await(t, func(ctx context.Context) error {
		view, err := f.client(t).RbacV1().ClusterRoles().Get(ctx, "view", metav1.GetOptions{})
		if err == nil && !strings.Contains(fmt.Sprint(view.Rules), "coredumps") {
			err = errors.New("the role view does not include coredumps yet")
		}
		return err
	})
}
