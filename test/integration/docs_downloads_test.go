// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// The console blocks of docs/api.md need a certificate, variables and a further role, which
// the tenant of TestDocumentedCommandsSucceed lacks.
func TestDocumentedDownloadsReturnTheCore(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "documented-downloads")
	const user = "downloads-alice"
	config := f.user(t, user, ns, "coredump-downloader")
	f.admin(t, "create", "rolebinding", "-n", ns, "presigner", "--clusterrole=coredump-presigner", "--user="+user)
	c := core{namespace: ns, pod: "checkout", container: "app", seed: 1, size: 1 << 20}
	d := f.dump(t, c)
	work := t.TempDir()
	logIn := func(user string) {
		pair := f.curl(t, user).pair
		shell(t, work, "", fmt.Sprintf("cp %s ca.crt && cp %s me.crt && cp %s me.key", f.cluster.CA(), pair.Cert, pair.Key))
	}

	const document = "docs/api.md"
	page, err := os.ReadFile(filepath.Join(f.repo, document))
	required.NoError(t, err)
	prepare := fmt.Sprintf("SERVER=%s; NAME=%s; exec >>output\n", f.cluster.Server, d.Name)
	text := strings.ReplaceAll(string(page), "/shop/", "/"+ns+"/")

	// If curl saved the refusal, the next attempt would resume behind it.
	logIn("downloads-mallory")
	resume := regexp.MustCompile("(?s)```console\n(curl .*?)```").FindStringSubmatch(text)[1]
	contains(t, shell(t, work, "", prepare+resume+`echo "exit code $?" >&2`), "exit code 22")

	logIn(user)
	for _, m := range regexp.MustCompile("(?s)```console\n(.*?)```").FindAllStringSubmatch(text, -1) {
		f.run(t, document, config, work, prepare+m[1])
	}
	contains(t, shell(t, work, "", "zstd -dc core.zst | sha256sum"), c.sum())
	contains(t, shell(t, work, "", "cat output"), `"url":`, c.sum())
}

func TestExampleOfGoClientSavesTheCore(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "go-client")
	config := f.user(t, "go-client-alice", ns, "coredump-downloader")
	c := core{namespace: ns, pod: "checkout", container: "app", seed: 1, size: 1 << 20}
	d := f.dump(t, c)

	const example = "./artifacts/examples/go-client"
	work := t.TempDir()
	shell(t, f.repo, "", "go build -o "+work+" "+example)
	f.run(t, example, config, work, "./go-client "+ns)
	contains(t, shell(t, work, "", "sha256sum "+d.Name), c.sum())
}
