// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"os"
	"path/filepath"
	"testing"

	"example.io/coredump/test/checkout"
)

func TestInstalledPluginWorksWithoutTheClone(t *testing.T) {
	clone := checkout.Clone(t, shared.repo)
	bin := filepath.Join(t.TempDir(), "my programs")
	out := shell(t, clone, "", "PATH='"+bin+"':$PATH GOBIN='"+bin+"' make install BINDIR= PREFIX=")
	contains(t, out, "in "+bin, "Try: kubectl coredump")

	prefix := t.TempDir()
	contains(t, shell(t, clone, "", "make install BINDIR= PREFIX="+prefix), `export PATH="`+prefix+"/bin:")
	contains(t, shell(t, clone, "", "! make install BINDIR=LICENSE"), "Cannot write to LICENSE")

	if err := os.RemoveAll(clone); err != nil {
		t.Fatal(err)
	}
	kubectl := "KUBECONFIG=" + shared.cluster.Admin + " PATH='" + bin + ":" + shared.assets + "' kubectl "
	shell(t, prefix, "", kubectl+"coredump list")
	contains(t, shell(t, prefix, "", kubectl+"__complete coredump downl"), "download")
}
