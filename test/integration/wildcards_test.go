// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

var wildcardSearch = regexp.MustCompile("kubectl get clusterroles,roles [^`]+")

// The API server cannot refuse a wildcard: all answers of RBAC are the same for a user who also has
// a Role for downloads. So the manual has a command that finds such roles.
func TestRolesWithAWildcardDownloadAndAreFound(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "wildcards")
	f.pod(t, ns, "web-0", "app")
	f.dump(t, core{namespace: ns, pod: "web-0", container: "app", seed: 1})
	for name, resource := range map[string]string{"wildcard": "*", "any-dump": "*/dump", "named": "coredumpendpoints/dump"} {
		f.createObject(t, `{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: `+name+`, namespace: `+ns+`},
  rules: [{apiGroups: [coredump.example.io], resources: ["`+resource+`"], verbs: [get, list, watch]}]}`)
	}
	f.admin(t, "create", "rolebinding", "-n", ns, "wildcard", "--role=wildcard", "--group=readers")
	f.admin(t, "create", "rolebinding", "-n", ns, "named", "--role=named", "--user=downloader")
	path := api + "/namespaces/" + ns + "/coredumpendpoints/web-0/dump"
	for _, user := range []string{"--as=downloader", "--as=downloader --as-group=readers", "--as=reader --as-group=readers"} {
		f.admin(t, append(strings.Fields(user), "get", "--raw", path)...)
	}

	required.Programs(t, "jq")
	page, err := os.ReadFile(filepath.Join(f.repo, "docs", "security.md"))
	required.NoError(t, err)
	found := strings.Fields(shell(t, f.dir, "", "export PATH="+f.assets+":$PATH KUBECONFIG="+f.cluster.Admin+"; "+string(wildcardSearch.Find(page))))
	for role, want := range map[string]bool{"wildcard": true, "any-dump": true, "cluster-admin": true, "named": false, "coredump-downloader": false, "view": false} {
		if slices.Contains(found, role) != want {
			t.Errorf("the documented command finds %q, want %s: %t", found, role, want)
		}
	}
}
