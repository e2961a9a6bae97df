// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/pkg/util/stall"
)

// provideIdentity starts a token service like that of a machine with a managed identity. Its tokens
// are for the audience. Without one, it responds with an error.
func provideIdentity(t *testing.T, audience string) {
	t.Helper()
	service := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if audience == "" {
			w.WriteHeader(http.StatusBadRequest)
			_, _ = io.WriteString(w, `{"error":"invalid_request","error_description":"Identity not found\r\nTrace ID: 1"}`)
			return
		}
		expiry := time.Now().Add(time.Hour).Unix()
		claims, _ := json.Marshal(map[string]any{"aud": audience, "iss": "https://sts.windows.net/tenant/",
			"nbf": expiry - 7200, "iat": expiry - 7200, "exp": expiry, "oid": "object", "tid": "tenant"})
		encode := base64.RawURLEncoding.EncodeToString
		token := encode([]byte(`{"alg":"RS256","typ":"JWT"}`)) + "." + encode(claims) + "." + encode([]byte("signature"))
		_ = json.NewEncoder(w).Encode(map[string]string{"access_token": token, "token_type": "Bearer",
			"expires_on": fmt.Sprint(expiry), "resource": r.URL.Query().Get("resource")})
	}))
	service.Start()
	for name, value := range map[string]string{keyEnv: "", "AZURE_TENANT_ID": "",
		"AZURE_CLIENT_ID":   "client for " + audience, // the SDK caches the tokens of a client
		"IDENTITY_ENDPOINT": service.URL, "IDENTITY_HEADER": "secret"} {
		t.Setenv(name, value)
	}
}

func managedIdentityIsUsedWithoutKey(t *testing.T, a *storagetest.Azurite) {
	opts := options(t, a)
	provideIdentity(t, "https://storage.azure.com")
	if err := open(t, opts).Ping(t.Context()); err != nil {
		t.Error(err)
	}
	provideIdentity(t, "https://vault.azure.net")
	if err := open(t, opts).Ping(t.Context()); !errors.Is(err, storage.ErrCredentials) {
		t.Errorf("with a token for another service: got %v, want %v", err, storage.ErrCredentials)
	}
	provideIdentity(t, "")
	err := open(t, opts).Ping(t.Context())
	if !errors.Is(err, storage.ErrCredentials) || !strings.Contains(err.Error(), "Identity not found") ||
		strings.ContainsAny(err.Error(), "\r\n") {
		t.Errorf("without an identity: got %v, want %v", err, storage.ErrCredentials)
	}
}

func presign(t *testing.T, a *storagetest.Azurite) {
	opts := options(t, a)
	opts.Prefix = "some/prefix"
	opts.SetDefaults()
	client, err := opts.Client()
	if err != nil {
		t.Fatal(err)
	}
	for signer, prepare := range map[string]func(){
		"an access key":      func() {},
		"a managed identity": func() { provideIdentity(t, "https://storage.azure.com") },
	} {
		t.Run(signer, func(t *testing.T) {
			prepare()
			b := open(t, opts)
			if b.store.service, err = newClient(opts, withRequestID{client}); err != nil {
				t.Fatal(err)
			}
			storagetest.RunPresign(t, b, client.Do)
			checkVersionOfURL(t, b)
		})
	}
}

// withRequestID adds the ID of the request to responses, because Azurite returns delegated keys
// without it.
type withRequestID struct{ client stall.Doer }

func (c withRequestID) Do(req *http.Request) (*http.Response, error) {
	resp, err := c.client.Do(req)
	if err == nil {
		resp.Header.Set("X-Ms-Request-Id", "id")
	}
	return resp, err
}

// roundTrip answers requests without a connection.
type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) Do(req *http.Request) (*http.Response, error) { return f(req) }

func TestDenialSaysWhetherTheMachinesIdentityWasUsed(t *testing.T) {
	provideIdentity(t, "https://storage.azure.com")
	b := responding(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Ms-Request-Id", "id")
		w.Header().Set("X-Ms-Error-Code", "AuthorizationPermissionMismatch")
		w.WriteHeader(http.StatusForbidden)
	})
	t.Setenv(keyEnv, "") // the bucket keeps its key, because the SDK sends no token without TLS
	for _, name := range []string{"", keyEnv, workloadEnv, "AZURE_CLIENT_SECRET"} {
		t.Run("with "+name, func(t *testing.T) {
			if name != "" {
				t.Setenv(name, "set")
			}
			err := b.Ping(t.Context())
			if want := name == ""; !errors.Is(err, storage.ErrDenied) || strings.Contains(err.Error(), "the machine's identity") != want {
				t.Errorf("Ping returns %v, want a denial that names the machine's identity: %t", err, want)
			}
		})
	}
}

func TestTokenErrorKeepsItsCauseButNoResponse(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("assertion"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"AZURE_TENANT_ID": "tenant", "AZURE_CLIENT_ID": "client", workloadEnv: file,
		"AZURE_CLIENT_SECRET": "", "AZURE_CLIENT_CERTIFICATE_PATH": "", "AZURE_AUTHORITY_HOST": ""} {
		t.Setenv(name, value)
	}
	for want, respond := range map[string]roundTrip{
		"x509: unknown authority": func(*http.Request) (*http.Response, error) { return nil, errors.New("x509: unknown authority") },
		"invalid character": func(req *http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("<secret>")), Request: req}, nil
		},
	} {
		credential, err := identity(policy.ClientOptions{Retry: policy.RetryOptions{MaxRetries: -1},
			Transport: roundTrip(func(req *http.Request) (*http.Response, error) {
				if req.Method == http.MethodPost {
					return respond(req)
				}
				return (&tokenService{t: t}).Do(req)
			})})
		if err != nil {
			t.Fatal(err)
		}
		_, err = credential.GetToken(t.Context(), policy.TokenRequestOptions{Scopes: []string{"https://storage.azure.com/.default"}})
		if text := explain(err).Error(); !strings.Contains(text, want) || strings.Contains(text, "secret") || strings.Contains(text, "\n") {
			t.Errorf("the error is %q, want one line with %q and without the response", text, want)
		}
	}
}
