// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcs

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
)

// guardedOptions returns the options of a store that accepts only the service account in accepted,
// with tokens that last for some seconds. The function writes the credential file of an account.
func guardedOptions(t *testing.T, accepted *atomic.Value, seconds int) (opts Options, login func(account string)) {
	t.Helper()
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch want := accepted.Load().(string); {
		case r.URL.Path == "/token":
			_, claims, _ := strings.Cut(r.FormValue("assertion"), ".")
			claims, _, _ = strings.Cut(claims, ".")
			if data, _ := base64.RawURLEncoding.DecodeString(claims); !strings.Contains(string(data), `"`+want+`"`) {
				answer(w, 400, `{"error": "invalid_grant", "error_description": "the key is revoked"}`)
				return
			}
			answer(w, 200, fmt.Sprintf(`{"access_token": "token of %s", "token_type": "Bearer", "expires_in": %d}`, want, seconds))
		case r.Header.Get("Authorization") != "Bearer token of "+want:
			fail(w, 401, "no token")
		default:
			answer(w, 200, `{"kind": "storage#objects"}`)
		}
	}))
	server.StartTLS()
	dir := t.TempDir()
	write := func(name string, data []byte) string {
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	ca := write("ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", filepath.Join(dir, "google.json"))
	opts = Options{Bucket: "bucket", Endpoint: server.URL, CAFile: ca, Attempts: 2, FirstPause: time.Millisecond}
	return opts, func(account string) {
		data, err := json.Marshal(map[string]string{"type": "service_account", "client_email": account,
			"private_key": string(keyPEM), "token_uri": server.URL + "/token"})
		if err != nil {
			t.Fatal(err)
		}
		write("google.json", data)
	}
}

func TestCredentialsAreReloadedAfterRotation(t *testing.T) {
	var accepted atomic.Value
	accepted.Store("old")
	opts, login := guardedOptions(t, &accepted, 3600)
	b := open(t, opts)
	if err := b.Ping(t.Context()); !errors.Is(err, storage.ErrCredentials) ||
		!strings.Contains(err.Error(), "no credentials found") || !strings.Contains(err.Error(), "google.json") {
		t.Errorf("without credentials: got %v", err)
	}
	login("old")
	if err := b.Ping(t.Context()); err != nil {
		t.Error(err)
	}
	accepted.Store("new")
	if err := b.Ping(t.Context()); !errors.Is(err, storage.ErrCredentials) || !strings.Contains(err.Error(), "the key is revoked") {
		t.Errorf("with a revoked key: got %v", err)
	}
	login("new")
	if err := b.Ping(t.Context()); err != nil {
		t.Errorf("after the rotation: %v", err)
	}
}

func TestEmulatorReceivesNoCredentials(t *testing.T) {
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", "/missing")
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		if h := r.Header.Get("Authorization"); h != "" {
			t.Errorf("received %q", h)
		}
		answer(w, 200, `{"kind": "storage#objects"}`)
	})
	if err := b.Ping(t.Context()); err != nil {
		t.Error(err)
	}
}
