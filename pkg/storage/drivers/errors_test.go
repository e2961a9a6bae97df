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
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/"+p.contentType)
		w.Header().Set("X-Ms-Request-Id", "id")
		w.Header().Set("X-Ms-Error-Code", code)
		w.WriteHeader(status)
		fmt.Fprintf(w, p.format, code, message)
	}))
	t.Cleanup(server.Close)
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
		{ofS3, 503, "ServiceUnavailable", storage.ErrUnavailable},
		{ofS3, 507, "XMinioStorageFull", storage.ErrFull},
		{ofS3, 403, "QuotaExceeded", storage.ErrFull},
		{ofS3, 501, "NotImplemented", storage.ErrRefused},
		{ofGCS, 429, "rateLimitExceeded", storage.ErrBusy},
		{ofGCS, 409, "conflict", storage.ErrBusy},
		{ofGCS, 503, "backendError", storage.ErrUnavailable},
		{ofAzure, 503, "ServerBusy", storage.ErrBusy},
		{ofAzure, 500, "InternalError", storage.ErrUnavailable},
		{ofAzure, 409, "BlobImmutableDueToPolicy", storage.ErrDenied},
		{protocol{ofS3.url, "<html>%s%s</html>", "html"}, 429, "", storage.ErrBusy}, // a proxy
	} {
		b, requests := c.open(t, c.status, c.code, "the reason")
		err := storage.PutTestObject(t.Context(), b, storage.WriteTestKey)
		for _, kind := range []error{c.kind, storage.ErrBusy, storage.ErrFull} {
			if want := kind == c.kind; errors.Is(err, kind) != want {
				t.Errorf("%s with %d %s: %v; busy %t, full %t; want the kind of the table", c.url, c.status, c.code, err,
					errors.Is(err, storage.ErrBusy), errors.Is(err, storage.ErrFull))
			}
		}
		if n := requests.Load(); n != 1 {
			t.Errorf("%s with %d %s got %d requests, want 1", c.url, c.status, c.code, n)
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
