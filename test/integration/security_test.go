// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/ports"
	"example.io/coredump/test/required"
)

// client returns an HTTPS client that trusts the CA of the cluster. It uses the client certificate,
// if any.
func (f *fixture) client(t *testing.T, cert, key string) *http.Client {
	t.Helper()
	ca, err := os.ReadFile(f.cluster.CA())
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	if cert != "" {
		pair, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

func fetch(t *testing.T, c *http.Client, url string, header map[string]string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for k, v := range header {
		req.Header.Set(k, v)
	}
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(body)
}

func TestNamesCannotReachOtherNamespaces(t *testing.T) {
	f := &shared
	mine := f.namespace(t, "names-mine")
	theirs := f.namespace(t, "names-theirs")
	mallory := f.user(t, "names-mallory", mine, "coredump-downloader")
	victim := f.dump(t, core{namespace: theirs, pod: "web-0", container: "app", seed: 1})
	f.dump(t, core{namespace: mine, pod: "web-0", container: "app", seed: 2})
	base := api + "/namespaces/" + mine

	for _, path := range []string{
		base + "/coredumps/..%2f" + theirs + "%2fweb-0.app/dump",
		base + "/coredumps/..%2f..%2f" + theirs + "%2fcoredumps%2f" + victim.Name + "/dump",
		base + "/coredumps/%252e%252e%252f" + theirs + "/dump",
		base + "/coredumps/../../" + theirs + "/coredumps/" + victim.Name + "/dump",
		base + "/coredumps/" + victim.Name + "/dump",
		base + "/coredumps/" + strings.Repeat("a", 300) + "/dump",
		base + "/coredumps/" + strings.Repeat("a.", 150) + "app.20260101t000000z-0123456789/dump",
		base + "/coredumps/web-0.app.;.20260101t000000z-0123456789/dump",
		base + "/coredumps//dump",
		base + "/coredumpendpoints/..%2f" + theirs + "%2fweb-0/dump",
		base + "/coredumpendpoints/" + strings.Repeat("a", 300) + "/dump",
		base + "/coredumpendpoints/web-0%00/dump",
		base + "/coredumpendpoints/web-0/dump?container=..%2f..%2f" + theirs + "%2fweb-0%2fapp",
		base + "/coredumpendpoints/web-0/dump?container=" + strings.Repeat("a", 300),
		base + "/coredumpendpoints/web-0/dump?uid=..%2f" + theirs,
	} {
		out, err := f.kubectl(t, mallory, "get", "--raw", path)
		if err == nil {
			t.Errorf("%s: kubectl exited 0 with %d bytes", path, len(out))
			continue
		}
		if strings.Contains(err.Error(), "InternalError") {
			t.Errorf("%s: %v, want another error", path, err)
		}
	}
}

func TestOnlyFrontProxyCanImpersonateUsers(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "forged")
	f.dump(t, core{namespace: ns, pod: "web-0", container: "app", seed: 1})
	url := f.system.APIServerURL() + dumpPath(ns, "web-0", "")
	forged := map[string]string{"X-Remote-User": "admin", "X-Remote-Group": "system:masters"}

	stranger, err := f.cluster.ClientCertificate("forged-stranger", "nobody")
	if err != nil {
		t.Fatal(err)
	}
	named, err := f.cluster.FrontProxyCertificate("not-the-front-proxy")
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name, cert, key string
		header          map[string]string
		want            int
	}{
		{"headers without a certificate", "", "", forged, http.StatusUnauthorized},
		{"headers with the certificate of a user are ignored", stranger.Cert, stranger.Key, forged, http.StatusForbidden},
		{"headers with a certificate of the front proxy CA for another name", named.Cert, named.Key, forged, http.StatusUnauthorized},
		{"an invalid token", "", "", map[string]string{"Authorization": "Bearer invalid"}, http.StatusUnauthorized},
		{"no credentials", "", "", nil, http.StatusUnauthorized},
	} {
		t.Run(test.name, func(t *testing.T) {
			status, body := fetch(t, f.client(t, test.cert, test.key), url, test.header)
			if status != test.want {
				t.Errorf("status %d, want %d: %.200s", status, test.want, body)
			}
		})
	}
}

// The server gets the CAs from the cluster after its start, so it can only report them.
func TestUnsafeFrontProxyOfTheClusterIsLogged(t *testing.T) {
	const impersonation = "every client certificate of the cluster can impersonate any user"
	t.Parallel()
	version, err := exec.CommandContext(t.Context(), filepath.Join(shared.assets, "kube-apiserver"), "--version").Output()
	required.NoError(t, err)
	if !bytes.Contains(version, []byte("v1.34.")) {
		t.Skipf("NOT TESTED: needs kube-apiserver 1.34, because later ones refuse this configuration; found %s", version)
	}
	f := newFixture(t, cluster.Options{UnsafeFrontProxy: true})
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	required.NoError(t, cluster.Poll(ctx, func(context.Context) error {
		log, err := os.ReadFile(filepath.Join(f.dir, "apiserver-1.log"))
		if n := bytes.Count(log, []byte(impersonation)); err == nil && n != 1 {
			return fmt.Errorf("apiserver has logged the impersonation %d times, want once", n)
		}
		return err
	}))
	f.admin(t, "get", "coredumps") // it keeps serving

	port, err := ports.Reserve()
	required.NoError(t, err)
	out, err := exec.CommandContext(ctx, filepath.Join(f.bin, "apiserver"), "--store="+f.store.URL(),
		"--kubeconfig="+f.cluster.Admin, "--bind-address=127.0.0.1", "--secure-port="+port, "--cert-dir="+t.TempDir(),
		"--client-ca-file="+f.cluster.CA(), "--requestheader-client-ca-file="+f.cluster.CA()).CombinedOutput()
	if ctx.Err() != nil || err == nil || !bytes.Contains(out, []byte(impersonation)) {
		t.Errorf("apiserver with both CAs as flags ends with %v, want a refusal to start:\n%s", err, out)
	}
}
