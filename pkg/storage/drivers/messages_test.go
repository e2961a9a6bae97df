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
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// Administrators need the end of a denial. The API shows the text of ErrCorrupt to tenants.
func TestMessagesOfStoresAreLongUnlessTenantsSeeThem(t *testing.T) {
	(&storagetest.S3{}).SetenvOf(t, "id", "secret")
	t.Setenv("AZURE_STORAGE_KEY", "a2V5")
	const (
		ofS3    = "<Error><Code>%s</Code><Message>%s</Message></Error>"
		ofGCS   = `{"error": {"errors": [{"message": %q}], "message": %q}}`
		ofAzure = "<Error><Code>%s</Code><AuthenticationErrorDetail>%s</AuthenticationErrorDetail></Error>"
	)
	for _, c := range []struct {
		url, format, contentType string
		status                   int
		code                     string
		kind                     error
		characters               int
	}{
		{"s3://bucket", ofS3, "xml", 403, "AccessDenied", storage.ErrDenied, 1000},
		{"s3://bucket", ofS3, "xml", 400, "BadDigest", storage.ErrCorrupt, 200},
		{"gs://bucket", ofGCS, "json", 403, "forbidden", storage.ErrDenied, 1000},
		{"gs://bucket", ofGCS, "json", 400, "doesn't match calculated", storage.ErrCorrupt, 200},
		{"azblob://account/container", ofAzure, "xml", 403, "AuthenticationFailed", storage.ErrDenied, 1000},
		{"azblob://account/container", ofAzure, "xml", 400, "Crc64Mismatch", storage.ErrCorrupt, 200},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			w.Header().Set("Content-Type", "application/"+c.contentType)
			w.Header().Set("X-Ms-Request-Id", "id")
			w.Header().Set("X-Ms-Error-Code", c.code)
			w.WriteHeader(c.status)
			fmt.Fprintf(w, c.format, c.code, strings.Repeat("é", 1500))
		}))
		t.Cleanup(server.Close)
		b, err := Open(t.Context(), c.url+"?attempts=1&endpoint="+server.URL)
		if err != nil {
			t.Fatal(err)
		}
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
