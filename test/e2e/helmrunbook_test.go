// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// commandIn returns the first text in a document that matches the pattern.
func (f *fixture) commandIn(t *testing.T, document, pattern string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(f.repo, document))
	required.NoError(t, err)
	found := regexp.MustCompile(pattern).Find(text)
	if found == nil {
		t.Fatalf("%s has no command that matches %q", document, pattern)
	}
	return string(found)
}

// checkWrongAuthorityIsFound checks that the documented check of an installation passes, and that
// the documented commands show the TLS error if the APIService has another CA. The APIService keeps
// that CA. It stays available with Kubernetes 1.34, but not with 1.37.
func (f *fixture) checkWrongAuthorityIsFound(t *testing.T) {
	t.Helper()
	f.commandIn(t, "docs/install.md", "kubectl coredump status")
	f.awaitStatus(t, 0, "works.")
	check := f.commandIn(t, "docs/install.md", "kubectl get --raw [^`]+")
	args := strings.Fields(check)[1:]
	f.admin(t, args...)

	other, err := os.ReadFile(f.cluster.CA())
	required.NoError(t, err)
	f.admin(t, "patch", "apiservice/v1alpha1.coredump.example.io",
		fmt.Sprintf(`--patch={"spec": {"caBundle": %q}}`, base64.StdEncoding.EncodeToString(other)))
	f.awaitStatus(t, 1, "x509: certificate signed by unknown authority", "stay Terminating")
	if _, err := f.cluster.Kubectl(t.Context(), f.cluster.Admin, args...); err == nil {
		t.Errorf("%s succeeds, want an error", check)
	}
}

// checkRecoveryFromDeletedNamespace deletes the namespace of a release in mode pipe, and checks
// that the steps of the runbook restore the cluster and the node. install has the arguments of Helm
// that install the release again.
func (f *fixture) checkRecoveryFromDeletedNamespace(t *testing.T, install []string) {
	t.Helper()
	const other = "namespace/unrelated"
	f.admin(t, "create", "namespace", "unrelated")
	f.admin(t, "delete", "validatingadmissionpolicybinding/coredump-namespace") // as before Kubernetes 1.30
	f.removePods(t)
	f.admin(t, "wait", "--for=condition=Available=False", "apiservice/v1alpha1.coredump.example.io", "--timeout=2m")
	await(t, func(ctx context.Context) error { // kube-apiserver applies a deleted binding for a moment
		_, err := f.cluster.Kubectl(ctx, f.cluster.Admin, "delete", "namespace", cluster.SystemNamespace, "--wait=false")
		return err
	})
	f.admin(t, "delete", other, "--wait=false")
	f.admin(t, "wait", "--for=condition=NamespaceDeletionDiscoveryFailure", other, "--timeout=2m")

	f.runSteps(t, f.commandIn(t, "docs/runbook.md", "kubectl delete apiservice [^`]+"))
	f.admin(t, "wait", "--for=delete", other, "--timeout=2m")
	if got := hostSettings(); !strings.Contains(got, "corepipe") {
		t.Errorf("the kernel settings after the deletion lack corepipe, so the next steps restore nothing:\n%s", got)
	}
	f.mustHelm(t, install...)
	f.runSteps(t, f.commandIn(t, "docs/install.md", "helm uninstall [^`]+"))
	f.checkOnlyVolumeLeft(t)
	f.checkHostRestored(t, "")
}
