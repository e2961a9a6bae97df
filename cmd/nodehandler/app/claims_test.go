// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/required"
)

// The repair of a claim's directories depends on the same options as the report of an empty core,
// which needs no root.
func TestNodeHandlerServesTheClaimOfAPodOnItsNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	kubeconfig := serveObjects(t, map[string]string{
		"/api/v1/pods": fmt.Sprintf(`{"apiVersion": "v1", "kind": "PodList", "metadata": {"resourceVersion": "1"}, "items": [{
			"metadata": {"namespace": "shop", "name": "cart", "uid": "u1"},
			"spec": {"volumes": [{"name": "dumps", "persistentVolumeClaim": {"claimName": "coredump"}}],
				"containers": [{"name": "app", "volumeMounts": [{"name": "dumps", "mountPath": %q}]}]}}]}`, dir),
	}, "CoreDumpSuppressed", "CoreDumpCaptured")
	claim := filepath.Join(dir, "shop")
	must(t, os.MkdirAll(filepath.Join(claim, "cart/app"), 0o700))
	must(t, os.WriteFile(filepath.Join(claim, "cart/app/core.7"), nil, 0o600))
	must(t, os.WriteFile(filepath.Join(claim, "core-app-1700000000-7-11"), corefiletest.Core(5000, 1), 0o600))
	must(t, os.Chmod(dir, 0o777|fs.ModeSticky))
	must(t, os.Chmod(claim, 0o755)) // as the kubelet creates it

	store := "file://" + t.TempDir()
	h := startWithDefaultNames(t, nil, "--store="+store, "--kubernetes=required", "--kubeconfig="+kubeconfig, "--settle=1s", dir)
	h.eventually(t, "the node handler reports the empty core", func() bool {
		return strings.Contains(h.output(), "Found an empty core file")
	})
	h.eventually(t, "the core without subPathExpr is stored", func() bool { return slices.Equal(uploaded(t, store), []string{"unknown 5000"}) })
	if required.IsRoot(t, "only root's directories are repaired") {
		h.eventually(t, "all users can write to the claim", func() bool {
			info, err := os.Stat(claim)
			return err == nil && info.Mode().Perm() == 0o777
		})
	}
}
