// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"net/http"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/test/required"
)

// storeWithTokens answers all requests for its host, and passes the others to the tokenService.
type storeWithTokens struct{ *tokenService }

const imitatedStore = "store.invalid"

func (s storeWithTokens) Do(req *http.Request) (*http.Response, error) {
	if req.URL.Host != imitatedStore {
		return s.tokenService.Do(req)
	}
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"X-Ms-Request-Id": {"1"}}, Body: http.NoBody, Request: req}, nil
}

// docs/install/stores.md therefore says to restart the pods before the old certificate is revoked.
func TestNewCertificateIsUnusedUntilTheTokenExpires(t *testing.T) {
	file := filepath.Join(t.TempDir(), "azure.pem")
	usePrincipal(t, file)
	synctest.Test(t, func(t *testing.T) {
		tokens := &tokenService{t: t}
		client, err := newClient(Options{Endpoint: "https://" + imitatedStore, Attempts: 1}, storeWithTokens{tokens})
		required.NoError(t, err)
		usedAfter := func(d time.Duration) string {
			time.Sleep(d)
			_, err := client.NewContainerClient("dumps").GetProperties(t.Context(), nil)
			required.NoError(t, err)
			return tokens.assertion
		}
		writeCertificate(t, file)
		old := usedAfter(0)
		writeCertificate(t, file)
		if early, late := usedAfter(3*time.Minute), usedAfter(time.Hour); early != old || late == old {
			t.Errorf("the old certificate is used after three minutes: %t, and after an hour: %t; want only the first", early == old, late == old)
		}
	})
}
