// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/commands/download"
)

// credentialPlugin writes a kubeconfig with a credential plugin. The plugin fails while the file
// expired exists. The returned function counts its runs with a result, "ok" or "failed". The token
// is valid until the given time, or until the server rejects it.
func credentialPlugin(c *clustertest.Cluster, expired, validUntil string) (runs func(result string) int) {
	c.Helper()
	c.UseTLS()
	dir := c.TempDir()
	count := filepath.Join(dir, "runs")
	program := filepath.Join(dir, "login")
	config := filepath.Join(dir, "config")
	script := fmt.Sprintf(`#!/bin/sh
if [ -e %[2]s ]; then echo failed >>%[1]s; exit 1; fi
echo ok >>%[1]s
echo '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"secret"%[3]s}}'
`, count, expired, cli.Enclose(`,"expirationTimestamp":"`, validUntil, `"`))
	kubeconfig := fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: %q, insecure-skip-tls-verify: true}}]
users: [{name: u, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: %q, interactiveMode: Never}}}]
`, c.HTTP.URL, program)
	for name, content := range map[string]string{program: script, config: kubeconfig, count: ""} {
		if err := os.WriteFile(name, []byte(content), 0o700); err != nil {
			c.Fatal(err)
		}
	}
	c.Setenv("KUBECONFIG", config)
	return func(result string) int {
		data, err := os.ReadFile(count)
		if err != nil {
			c.Fatal(err)
		}
		return strings.Count(string(data), result)
	}
}

// An expired login ends a download, without a new login for each piece and attempt.
func TestExpiredLoginEndsADownload(t *testing.T) {
	for _, test := range []struct {
		name       string
		validUntil string
		refuses    bool // the server rejects the token after it has expired
	}{
		// The token is always expired, so the plugin runs for every request until it fails.
		{"no new credentials", "2020-01-01T00:00:00Z", false},
		{"refused", "", true},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := clustertest.New(t, download.Command)
			d := c.Dump("checkout", time.Hour, clustertest.Noise(32<<20))
			expired := filepath.Join(t.TempDir(), "expired")
			runs := credentialPlugin(c, expired, test.validUntil)
			hasExpired := false
			pieces := 0
			refused := 0
			c.Serve = func(rw http.ResponseWriter, r *http.Request) bool {
				if hasExpired && test.refuses {
					refused++
					clustertest.Refuse(rw, apierrors.NewUnauthorized("Unauthorized"))
					return true
				}
				if strings.HasSuffix(r.URL.Path, "/dump") {
					if pieces++; pieces == 20 { // more have been received than fit into memory
						if err := os.WriteFile(expired, nil, 0o600); err != nil {
							t.Error(err)
						}
						hasExpired = true
					}
				}
				return false
			}
			c.Expect(3, []string{"error: log in again, then run the same command to resume\n"}, "download", d.Name,
				"-o", c.Dir)
			c.Locked(func() {
				c.Serve = nil
				if got := runs("failed"); got != 1 {
					t.Errorf("the credential plugin failed %d times, want 1", got)
				}
				if refused > 2*4 { // each worker sends the request and checks the login
					t.Errorf("%d requests were refused", refused)
				}
			})
			if err := os.Remove(expired); err != nil {
				t.Fatal(err)
			}
			c.Expect(0, []string{"resumed"}, "download", d.Name, "-o", c.Dir)
		})
	}
}

// Tokens without an expiration time are renewed when the server rejects them.
func TestRefusedTokenIsRenewed(t *testing.T) {
	c := clustertest.New(t, download.Command)
	d := c.Dump("checkout", time.Hour, clustertest.Noise(32<<20))
	runs := credentialPlugin(c, filepath.Join(t.TempDir(), "expired"), "")
	pieces := 0
	before := 0
	c.Serve = func(rw http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/dump") {
			if pieces++; pieces == 4 {
				before = runs("ok")
			}
		}
		if before > 0 && runs("ok") == before {
			clustertest.Refuse(rw, apierrors.NewUnauthorized("Unauthorized"))
			return true
		}
		return false
	}
	c.Expect(0, nil, "download", d.Name, "-o", c.Dir)
	if got := runs("ok"); got != 2 {
		t.Errorf("the credential plugin ran %d times", got)
	}
}

// Commands that send several requests log in once.
func TestFailedLoginIsNotRepeated(t *testing.T) {
	c := clustertest.New(t, download.Command)
	expired := filepath.Join(t.TempDir(), "expired")
	runs := credentialPlugin(c, expired, "")
	if err := os.WriteFile(expired, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.Expect(3, []string{"error: log in again\n", "exit code 1"}, "download", "checkout")
	if got := runs("failed"); got != 1 {
		t.Errorf("the credential plugin ran %d times", got)
	}
}
