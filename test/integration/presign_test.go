// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestPresignedURLsRequireDownloadPermission(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "presign")
	alice := f.user(t, "presign-alice", ns, "coredump-downloader")
	bob := f.user(t, "presign-bob", ns, "coredump-presigner")
	carol := f.user(t, "presign-carol", ns, "coredump-downloader")
	f.admin(t, "create", "rolebinding", "-n", ns, "presigner", "--clusterrole=coredump-presigner", "--user=presign-carol")
	c := core{namespace: ns, pod: "web-0", container: "app", seed: 1, size: 4 << 20}
	d := f.dump(t, c)
	path := api + "/namespaces/" + ns + "/coredumps/" + d.Name + "/presign"
	body := filepath.Join(t.TempDir(), "body")
	if err := os.WriteFile(body, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, config := range map[string]string{"a downloader": alice, "a presigner": bob} {
		if _, err := f.kubectl(t, config, "create", "--raw", path, "-f", body); err == nil || !strings.Contains(err.Error(), "Forbidden") {
			t.Errorf("%s: %v, want Forbidden", name, err)
		}
	}
	var got v1alpha1.PresignedURL
	response, err := f.kubectl(t, carol, "create", "--raw", path, "-f", body)
	if err == nil {
		err = json.Unmarshal([]byte(response), &got)
	}
	if err != nil {
		t.Fatal(err)
	}
	out := shell(t, "", "", fmt.Sprintf("curl -sSf '%s' | zstd -dc | sha256sum", got.Status.URL))
	if !strings.HasPrefix(out, c.sum()) || got.Status.SHA256 != c.sum() {
		t.Errorf("the URL returns %s, the response contains %s, want %s", out, got.Status.SHA256, c.sum())
	}
}
