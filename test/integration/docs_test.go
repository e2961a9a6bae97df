// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
)

// documents are the documents with tested shell blocks, in the order of the tests.
var documents = []string{"README.md", "docs/getting-started.md", "docs/api.md", "docs/plugin.md", "docs/groups.md", "docs/install/stores.md", "docs/install.md", "docs/install/kustomize.md", "docs/nodes.md", "docs/operations.md", "docs/settings.md", "docs/troubleshooting.md", "docs/migrate.md"}

// block is a shell block. The comment before it contains the user who runs it.
type block struct{ as, commands string }

var blocks = regexp.MustCompile("(?s)(?:<!-- run as: ([a-z-]+) -->\n)?```sh\n(.*?)```")

// TestDocumentedCommandsSucceed runs all shell blocks: those of tenants with the role
// coredump-downloader in the namespace shop, where the pod checkout has crashed, and those of
// administrators on a cluster without the project.
func TestDocumentedCommandsSucceed(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "shop")
	tenant := f.user(t, "shop-alice", ns, "coredump-downloader")
	f.pod(t, ns, "checkout", "app")
	d := f.dump(t, core{namespace: ns, pod: "checkout", container: "app", seed: 1, size: 1 << 20})

	bare := newBareFixture(t)
	bare.admin(t, "create", "namespace", "shop")
	repo := filepath.Join(t.TempDir(), "repo") // commands may write to the repository
	shell(t, f.repo, "", "mkdir "+repo+" && cp -r artifacts README.md docs Makefile "+repo)

	work := t.TempDir()
	for _, document := range documents {
		for _, b := range readBlocks(t, filepath.Join(f.repo, document)) {
			commands := strings.ReplaceAll(b.commands, "NAME", d.Name)
			switch {
			case b.as == "tenant":
				f.run(t, document, tenant, work, "HOME=$PWD\n"+commands) // they can write below ~
			case b.as == "administrator":
				// This cluster has no nodes, so no pod becomes ready.
				bare.run(t, document, bare.cluster.Admin, repo, strings.ReplaceAll(commands, " --wait ", " "))
			default:
				t.Errorf("%s: a shell block without <!-- run as: tenant --> or administrator:\n%s", document, commands)
			}
		}
	}
	shell(t, work, "", "tar -tzf checkout.tar.gz app") // the loop in api.md also succeeds if it finds no pod
	for _, kind := range []string{"apiservice/v1alpha1.coredump.example.io", "deployment/coredump-apiserver", "daemonset/coredump-nodehandler", "cronjob/coredump-gc"} {
		bare.admin(t, "get", "-n", cluster.SystemNamespace, kind)
	}
}

func readBlocks(t *testing.T, document string) []block {
	t.Helper()
	data, err := os.ReadFile(document)
	if err != nil {
		t.Fatal(err)
	}
	var found []block
	for _, m := range blocks.FindAllStringSubmatch(string(data), -1) {
		found = append(found, block{as: m[1], commands: m[2]})
	}
	return found
}

// run executes the commands of a block in one shell, which stops at the first error.
func (f *fixture) run(t *testing.T, document, config, dir, commands string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", commands)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "KUBECONFIG="+config, "PATH="+strings.Join([]string{f.assets, f.bin, filepath.Dir(os.Getenv("COREDUMP_HELM")), os.Getenv("PATH")}, ":"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("the commands of %s failed: %v\n%s\n%s", document, err, commands, out)
	}
}
