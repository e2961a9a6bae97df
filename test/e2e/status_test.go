// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// TestStatus breaks an installation in several ways, and repairs it after each. The tests of the
// chart add a wrong CA, mode none, an empty cluster, and the programs of the last release.
func TestStatus(t *testing.T) {
	const (
		handlers = "daemonset/coredump-nodehandler"
		restart  = "delete pods --selector=app.kubernetes.io/name=coredump-nodehandler"
	)
	f := &shared
	f.inSystem(t, "delete cronjob coredump-gc") // with its Jobs; the next deployment creates it again

	t.Run("too little disk", func(t *testing.T) {
		f.deploy(t, recommended.with("--min-free=1000Ti"))
		f.awaitStatus(t, 1, "0 of 1", "CoreDumpSpoolFull", "for lack of space")
	})
	t.Run("that, repaired", func(t *testing.T) {
		alone(t)
		f.awaitStatus(t, 0, "works.", "1 of 1 store cores and exits (mode pipe)")
		if events := f.admin(t, "get", "events", "-n", "default"); !strings.Contains(events, "CoreDumpSpoolFull") {
			t.Errorf("want the Event of the replaced pod in:\n%s", events)
		}
	})
	t.Run("gc has not run yet, and has a wrong key", func(t *testing.T) {
		f.awaitStatus(t, 0, "has not run yet", "To run it now: kubectl coredump admin prune")
		defer f.useWrongKey(t, "gc")()
		f.expectAdmin(t, f.cluster.Admin, "prune --yes", 5, "does not accept the credentials")
		defer f.inSystem(t, "delete jobs --all")
		f.awaitStatus(t, 1, "has a problem", "job/coredump-gc-prune-", "does not accept the credentials")
	})
	t.Run("a node is down", func(t *testing.T) {
		node := &corev1.Node{}
		node.Name = "down"
		node.Labels = map[string]string{corev1.LabelOSStable: "linux"}
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}
		_, err := f.client(t).CoreV1().Nodes().Create(t.Context(), node, metav1.CreateOptions{})
		required.NoError(t, err)
		defer f.inSystem(t, "delete node down", "delete pods --force --field-selector=status.phase=Pending")
		f.inSystem(t, "wait "+handlers+" --timeout=2m --for=jsonpath={.status.currentNumberScheduled}=2")
		f.awaitStatus(t, 0, "works.", "1 of 1", "not counted: down")
	})
	t.Run("a tenant lacks permissions", func(t *testing.T) {
		if out, message, code := f.runPlugin(t, f.user(t, f.namespace(t, "status")), "status"); code != 3 || out != "" {
			t.Errorf("status exits with %d, want 3 and no verdict:\n%s%s", code, out, message)
		}
	})
	t.Run("wrong key for the API server", func(t *testing.T) {
		const replace = "delete pods --grace-period=1 --selector=app.kubernetes.io/name=coredump-apiserver"
		defer f.inSystem(t, replace)
		defer f.useWrongKey(t, "apiserver")()
		f.inSystem(t, replace)
		f.awaitStatus(t, 1, "does not work", "denies access to the coredump API server")
	})
	t.Run("no node matches", func(t *testing.T) {
		const patch = "patch " + handlers + ` -p {"spec":{"template":{"spec":{"nodeSelector":{"coredump":%s}}}}}`
		f.inSystem(t, fmt.Sprintf(patch, `"test"`))
		defer f.inSystem(t, fmt.Sprintf(patch, "null"))
		f.awaitStatus(t, 1, "does not work", "0 of 1", "coredump=test")
	})
	t.Run("wrong key on the nodes", func(t *testing.T) {
		defer f.useWrongKey(t, "nodehandler")()
		f.inSystem(t, restart)
		f.awaitStatus(t, 1, "0 of 1", "does not accept the credentials")
	})
	t.Run("Pod Security", func(t *testing.T) {
		const enforce = "label --overwrite ns " + cluster.SystemNamespace + " pod-security.kubernetes.io/enforce="
		defer f.inSystem(t, enforce+"privileged")
		f.inSystem(t, enforce+"baseline", restart)
		f.awaitStatus(t, 1, "does not work", "violates PodSecurity")
	})
	f.installed = ""
	f.awaitStatus(t, 0, "works.")
}

// inSystem runs commands of kubectl in the namespace of the installation. Spaces separate their
// arguments.
func (f *fixture) inSystem(t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		f.admin(t, append(strings.Fields(command), "-n", cluster.SystemNamespace)...)
	}
}

// useWrongKey changes the key of a program's new pods, and returns a function that restores it.
func (f *fixture) useWrongKey(t *testing.T, program string) (restore func()) {
	t.Helper()
	const patch = `patch secret coredump-%s-s3 -p {"stringData":{"AWS_SECRET_ACCESS_KEY":%q}}`
	f.inSystem(t, fmt.Sprintf(patch, program, "wrong"))
	return func() { f.inSystem(t, fmt.Sprintf(patch, program, "coredump-"+program+"-secret")) }
}

// awaitStatus repeats status until it has an exit code and prints all texts. It returns the output.
func (f *fixture) awaitStatus(t *testing.T, code int, texts ...string) (out string) {
	t.Helper()
	await(t, func(context.Context) error {
		stdout, stderr, got := f.runPlugin(t, f.cluster.Admin, "status")
		out = stdout + stderr
		if got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return fmt.Errorf("status exits with %d, want %d and %q:\n%s", got, code, texts, out)
		}
		return nil
	})
	t.Log("\n" + out)
	return out
}
