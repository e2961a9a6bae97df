// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"

	"example.io/coredump/pkg/storage"
)

// tokenService answers the requests of the SDK for tokens, without a connection. It records the
// header of the last assertion, which contains the hash of the certificate.
type tokenService struct {
	t         *testing.T
	assertion string
}

func (s *tokenService) Do(req *http.Request) (*http.Response, error) {
	const authority = "https://login.microsoftonline.com/tenant"
	body := `{"access_token": "token", "token_type": "Bearer", "expires_in": 3600}`
	switch path := req.URL.Path; {
	case req.URL.Host != "login.microsoftonline.com":
		s.t.Errorf("request to %s", req.URL)
	case strings.Contains(path, "discovery/instance"):
		body = `{"tenant_discovery_endpoint": "` + authority + `/v2.0/.well-known/openid-configuration", "metadata": []}`
	case strings.Contains(path, "openid-configuration"):
		body = `{"issuer": "` + authority + `/v2.0", "authorization_endpoint": "` + authority + `/oauth2/v2.0/authorize",
			"token_endpoint": "` + authority + `/oauth2/v2.0/token"}`
	default:
		if err := req.ParseForm(); err != nil {
			s.t.Error(err)
		}
		s.assertion, _, _ = strings.Cut(req.PostForm.Get("client_assertion"), ".")
	}
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}},
		Body: io.NopCloser(strings.NewReader(body)), Request: req}, nil
}

// usePrincipal selects a service principal with the certificate in a file.
func usePrincipal(t *testing.T, file string) {
	t.Helper()
	for name, value := range map[string]string{keyEnv: "", "AZURE_TENANT_ID": "tenant", "AZURE_CLIENT_ID": "client",
		"AZURE_CLIENT_SECRET": "", "AZURE_CLIENT_CERTIFICATE_PATH": file, "AZURE_AUTHORITY_HOST": ""} {
		t.Setenv(name, value)
	}
}

func TestCertificateIsReadForEachToken(t *testing.T) {
	file := filepath.Join(t.TempDir(), "azure.pem")
	usePrincipal(t, file)
	service := &tokenService{t: t}
	credential, err := identity(policy.ClientOptions{Transport: service})
	if err != nil {
		t.Fatal(err)
	}
	request := policy.TokenRequestOptions{Scopes: []string{"https://storage.azure.com/.default"}}
	_, err = credential.GetToken(t.Context(), request)
	if !errors.Is(err, storage.ErrCredentials) || !strings.Contains(err.Error(), file) {
		t.Errorf("without the file: got %v", err)
	}
	var seen []string
	for range 2 {
		writeCertificate(t, file)
		if _, err := credential.GetToken(t.Context(), request); err != nil {
			t.Fatal(err)
		}
		seen = append(seen, service.assertion)
	}
	if seen[0] == "" || seen[0] == seen[1] {
		t.Errorf("the certificate was not read again: %q", seen)
	}
}

func writeCertificate(t *testing.T, file string) {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	_ = pem.Encode(&out, &pem.Block{Type: "CERTIFICATE", Bytes: cert})
	_ = pem.Encode(&out, &pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	if err := os.WriteFile(file, out.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}
