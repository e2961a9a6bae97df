// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

// The users' documents describe this pod. No other test uses its namespace at the same time.
const (
	shop      = "shop"
	shopPod   = "checkout"
	shopImage = "registry.example.com/shop/checkout:v1"
	toolImage = "registry.example.com/tools/gdb:1"
)

// findings are the parts of the sessions that the documents explain. A command must print those
// that its document shows. The rest of the output has times and names that differ in each run.
var findings = []string{
	"null pointer", "crash_here", "exit code 1: missing setting", "DATABASE_URL is not set",
	"out of memory", "Next step: ", "where = 0x0", "Deadlock: ", "transfer (deadlock.cc:",
}

// TestDocumentedSessionsSucceed runs the sessions that name it, by default as alice. Commands must
// print something, and an error, only if the document shows it. With E2E_UPDATE=1, the test writes
// the output into the documents instead.
func TestDocumentedSessionsSucceed(t *testing.T) {
	f := sideBySide(t)
	f.load(t, toolImage)
	files := map[string]string{"app/server": program("crash")}
	required.NoError(t, f.node.LoadImage(t.Context(), shopImage, image.Image{Files: files}))
	f.namedNamespace(t, shop)
	users := f.shopUsers(t)
	f.shopCrashes(t)

	// The PATH lacks the plugin, which the first page installs.
	s := sessions{shell: newShell(t, filepath.Join(users, "alice"), f.cluster.Assets+":/usr/bin:/bin"), users: users}
	s.shell.run(t, "stty cols 120")
	var later []transcript.Command
	for _, c := range transcript.Owned(t) {
		if filepath.Base(c.Path) != "getting-started.md" {
			later = append(later, c)
		} else if err := s.check(t, c); err != nil {
			t.Error(err)
		}
	}

	s.shell.run(t, "unset COREDUMP_DEBUGGER_IMAGE") // the first page has set it
	hangs := f.create(t, shopMode, hanging(shop, "ledger", deadlock.image, deadlock.command...))
	f.shopExits(t)
	f.awaitHealth(t, hangs)
	await(t, func(context.Context) error {
		groups, errs, _ := f.runPlugin(t, f.cluster.Admin, "list", "--group", "-n", shop)
		if !strings.Contains(groups, "pay-") {
			return fmt.Errorf("list --group lacks the group of pay:\n%s%s", groups, errs)
		}
		return nil
	})
	for _, c := range later { // on a busy machine, info can stop waiting for the log
		await(t, func(context.Context) error { return s.check(t, c) })
	}
}

// sessions runs the commands of documents in one shell.
type sessions struct {
	shell *shell
	users string // the parent of the home directories
	as    string // the current user
}

// check runs a command, and returns an error if its output contradicts the document.
func (s *sessions) check(t *testing.T, c transcript.Command) error {
	t.Helper()
	if as := cmp.Or(c.As, "alice"); as != s.as { // not for each command: the next one may print $?
		s.as = as
		s.shell.run(t, "export KUBECONFIG="+filepath.Join(s.users, as, ".kube", "config"))
	}
	out := strings.ReplaceAll(transcript.Screen(s.shell.run(t, c.Line)), s.users, "/home")
	if os.Getenv("E2E_UPDATE") != "" {
		c.Update(t, out)
		return nil
	}
	const failure = "error:"
	same := (out == "") == (c.Output == "") && strings.Contains(out, failure) == strings.Contains(c.Output, failure)
	missing := func(text string) bool { return strings.Contains(c.Output, text) && !strings.Contains(out, text) }
	if !same || slices.ContainsFunc(findings, missing) {
		return fmt.Errorf("%s: $ %s\nprinted:\n%s\ndocumented:\n%s", c.Path, c.Line, out, c.Output)
	}
	return nil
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
