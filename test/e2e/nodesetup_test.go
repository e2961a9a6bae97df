// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// The components are those of artifacts/examples/my-cluster.yaml for mode file.
func TestKustomizeRestoresThePatternOfFileMode(t *testing.T) {
	required.Programs(t, "busybox")
	f := &shared
	f.uninstall(t)
	f.loadBusybox(t)
	before := hostSettings()
	m := mode{mode: v1alpha1.CaptureFile, components: []string{"exit-logs", "capture-file", "node-setup"}}
	required.NoError(t, f.deployment.Apply(t.Context(), m.overlay()))
	wantPatternPrefix(t, watched+"/")
	f.awaitStatus(t, 0, "works")
	f.replaceNodeHandler(t)

	log := f.uninstall(t)
	if got := hostSettings(); got != before {
		t.Errorf("the overlay leaves the kernel settings\n%s\nwant\n%s\nits output: %s", got, before, log)
	}
}

// TestFileModeRecipe covers an installation that stays in mode file.
func TestHelmRestoresThePatternOfFileMode(t *testing.T) {
	required.Programs(t, "busybox")
	f := &shared
	f.prepareFileMode(t)
	before := hostSettings()
	f.installFileMode(t, "file-to-pipe", minFree)
	wantPatternPrefix(t, watched+"/")

	f.mustHelm(t, "upgrade", "coredump", filepath.Join(f.repo, "artifacts/helm/coredump"), "--reuse-values", "--wait",
		"--set=capture.mode=pipe")
	f.admin(t, "rollout", "status", "-n", cluster.SystemNamespace, "daemonset/coredump-nodehandler", "--timeout=2m")
	f.awaitReady(t)
	wantPatternPrefix(t, "|/opt/coredump/")

	f.mustHelm(t, "uninstall", "coredump", "--wait", "--timeout="+waitTimeout.String())
	if got := hostSettings(); got != before {
		t.Errorf("Helm leaves the kernel settings\n%s\nwant\n%s", got, before)
	}
	if _, err := os.Stat("/run/coredump"); !os.IsNotExist(err) {
		t.Errorf("Stat(/run/coredump) returns %v, want it removed", err)
	}
}

func wantPatternPrefix(t *testing.T, prefix string) {
	t.Helper()
	if pattern, err := nodeFile(corePattern); err != nil || !strings.HasPrefix(pattern, prefix) {
		t.Fatalf("core_pattern is %q (%v), want %s…", pattern, err, prefix)
	}
}
