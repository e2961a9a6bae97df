// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package drivers

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// protocol is a kind of store. format has the places for the code and the message of an error.
type protocol struct{ url, format, contentType string }

var (
	ofS3    = protocol{"s3://bucket", "<Error><Code>%s</Code><Message>%s</Message></Error>", "xml"}
	ofGCS   = protocol{"gs://bucket", `{"error": {"errors": [{"message": %q}], "message": %q}}`, "json"}
	ofAzure = protocol{"azblob://account/container",
		"<Error><Code>%s</Code><AuthenticationErrorDetail>%s</AuthenticationErrorDetail></Error>", "xml"}
)

// open returns a bucket in a store that answers each request with an error, and counts them.
func (p protocol) open(t *testing.T, status int, code, message string) (_ storage.Bucket, requests *atomic.Int64) {
	t.Helper()
	(&storagetest.S3{}).SetenvOf(t, "id", "secret")
	t.Setenv("AZURE_STORAGE_KEY", "a2V5")
	requests = &atomic.Int64{}
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/"+p.contentType)
		w.Header().Set("X-Ms-Request-Id", "id")
		w.Header().Set("X-Ms-Error-Code", code)
		w.WriteHeader(status)
		fmt.Fprintf(w, p.format, code, message)
	}))
	server.Start()
	b, err := Open(t.Context(), p.url+"?attempts=1&endpoint="+server.URL)
	if err != nil {
		t.Fatal(err)
	}
	return b, requests
}

// A node stays ready while the store is busy or full, but not during an outage.
func TestTestObjectTakesOneRequestAndShowsABusyOrFullStore(t *testing.T) {
	for _, c := range []struct {
		protocol
		status int
		code   string
		kind   error
	}{
		{ofS3, 503, "SlowDown", storage.ErrBusy},
		{ofS3, 429, "TooManyRequests", storage.ErrBusy},
		{ofS3, 400, "ThrottlingException", storage.ErrBusy},
		{ofS3, 409, "OperationAborted", storage.ErrBusy},
		{ofS3, 503, "ServiceUnavailable", storage.ErrServer},
		{ofS3, 500, "InternalError", storage.ErrServer},
		{ofS3, 500, "Other", storage.ErrServer},
		{ofS3, 400, "RequestTimeout", storage.ErrUnavailable},
		{ofS3, 507, "XMinioStorageFull", storage.ErrFull},
		{ofS3, 403, "QuotaExceeded", storage.ErrFull},
		{ofS3, 501, "NotImplemented", storage.ErrRefused},
		{ofGCS, 429, "rateLimitExceeded", storage.ErrBusy},
		{ofGCS, 409, "conflict", storage.ErrBusy},
		{ofGCS, 503, "backendError", storage.ErrServer},
		{ofAzure, 503, "ServerBusy", storage.ErrBusy},
		{ofAzure, 500, "InternalError", storage.ErrServer},
		{ofAzure, 409, "BlobImmutableDueToPolicy", storage.ErrDenied},
		{protocol{ofS3.url, "<html>%s%s</html>", "html"}, 429, "", storage.ErrBusy}, // a proxy
		{protocol{ofS3.url, "<html>%s%s</html>", "html"}, 504, "", storage.ErrServer},
		{protocol{ofS3.url, "<html>%s%s</html>", "html"}, 403, "", storage.ErrUnavailable},
	} {
		b, requests := c.open(t, c.status, c.code, "the reason")
		err := storage.PutTestObject(t.Context(), b, storage.WriteTestKey)
		for _, kind := range []error{c.kind, storage.ErrBusy, storage.ErrFull, storage.ErrServer} {
			if want := kind == c.kind; errors.Is(err, kind) != want {
				t.Errorf("%s with %d %s: %v; busy %t, full %t, server %t; want the kind of the table",
					c.url, c.status, c.code, err,
					errors.Is(err, storage.ErrBusy), errors.Is(err, storage.ErrFull), errors.Is(err, storage.ErrServer))
			}
		}
		if n := requests.Load(); n != 1 {
			t.Errorf("%s with %d %s got %d requests, want 1", c.url, c.status, c.code, n)
		}
	}
}

// A node advises a change of the policy after an ErrDenied that is not an ErrCredentials.
func TestOnlyAPolicyDeniesValidCredentials(t *testing.T) {
	for _, c := range []struct {
		protocol
		code     string
		byPolicy bool
	}{
		{ofS3, "AccessDenied", true},
		{ofS3, "RequestTimeTooSkewed", false},
		{ofS3, "InvalidTokenId", false},
		{ofGCS, "forbidden", true},
		{ofAzure, "AuthorizationPermissionMismatch", true},
		{ofAzure, "AuthenticationFailed", false}, // also for a wrong clock
	} {
		b, _ := c.open(t, http.StatusForbidden, c.code, "the reason")
		err := storage.PutTestObject(t.Context(), b, storage.WriteTestKey)
		if !errors.Is(err, storage.ErrDenied) || errors.Is(err, storage.ErrCredentials) == c.byPolicy {
			t.Errorf("%s with %s: %v; want a denial, by a policy: %t", c.url, c.code, err, c.byPolicy)
		}
	}
}

func TestRefusalOfATokenServiceConcernsTheCredentials(t *testing.T) {
	const ofSTS = "<ErrorResponse><Error><Code>%s</Code><Message>the reason</Message></Error></ErrorResponse>"
	for _, c := range []struct {
		use               func(*testing.T, string)
		contentType, body string
		status            int
		kind              error
	}{
		{useWebIdentity, "text/xml", fmt.Sprintf(ofSTS, "AccessDenied"), 403, storage.ErrCredentials},
		{useWebIdentity, "text/xml", fmt.Sprintf(ofSTS, "ExpiredTokenException"), 400, storage.ErrCredentials},
		{useWebIdentity, "text/xml", fmt.Sprintf(ofSTS, "Other"), 408, storage.ErrUnavailable},
		{useContainerCredentials, "application/json", `{"code": "AccessDenied", "message": "the reason"}`, 403,
			storage.ErrCredentials},
	} {
		service := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", c.contentType)
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		service.Start()
		c.use(t, service.URL)
		b, err := Open(t.Context(), "s3://bucket?attempts=1&endpoint="+service.URL)
		if err != nil {
			t.Fatal(err)
		}
		for request, err := range storagetest.Requests(t, b) {
			hasTexts := strings.Contains(fmt.Sprint(err), c.kind.Error()) && strings.Contains(fmt.Sprint(err), "the reason")
			if !errors.Is(err, c.kind) || !hasTexts {
				t.Errorf("%s after %d %s returns %v, want %q with the reason", request, c.status, c.body, err, c.kind)
			}
		}
	}
}

// Administrators need the end of a denial. The API shows the text of ErrCorrupt to tenants.
func TestMessagesOfStoresAreLongUnlessTenantsSeeThem(t *testing.T) {
	for _, c := range []struct {
		protocol
		status     int
		code       string
		kind       error
		characters int
	}{
		{ofS3, 403, "AccessDenied", storage.ErrDenied, 1000},
		{ofS3, 400, "BadDigest", storage.ErrCorrupt, 200},
		{ofGCS, 403, "forbidden", storage.ErrDenied, 1000},
		{ofGCS, 400, "doesn't match calculated", storage.ErrCorrupt, 200},
		{ofAzure, 403, "AuthenticationFailed", storage.ErrDenied, 1000},
		{ofAzure, 400, "Crc64Mismatch", storage.ErrCorrupt, 200},
	} {
		b, _ := c.open(t, c.status, c.code, strings.Repeat("é", 1500))
		errs := storagetest.Requests(t, b)
		for _, request := range []string{"put", "list", "delete"} {
			err := errs[request]
			if got := strings.Count(fmt.Sprint(err), "é"); !errors.Is(err, c.kind) || got != c.characters {
				t.Errorf("%s in %s returns %d characters of the message in %.150q, want %d in %q",
					request, c.url, got, err, c.characters, c.kind)
			}
		}
	}
}
