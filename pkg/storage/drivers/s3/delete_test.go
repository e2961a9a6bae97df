// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"example.io/coredump/pkg/storage"
)

func TestRefusedBatchIsDeletedSingly(t *testing.T) {
	keys := []string{"ns/a", "ns/b", "ns/missing"}
	for name, c := range map[string]struct {
		// status and code are the response to the batch. Without a code, a gateway sends it.
		status int
		code   string
		// denied is a key that cannot be deleted singly either.
		denied         string
		singly, failed []string
		want           error
	}{
		"denial":            {status: 403, code: "AccessDenied", singly: keys},
		"not implemented":   {status: 501, code: "NotImplemented", singly: keys},
		"other method":      {status: 405, code: "MethodNotAllowed", singly: keys},
		"gateway refuses":   {status: 403, singly: keys},
		"gateway fails":     {status: 502, failed: keys, want: storage.ErrUnavailable},
		"a denied key":      {status: 400, code: "InvalidArgument", denied: "ns/a", singly: keys, failed: keys[:1], want: storage.ErrDenied},
		"wrong access key":  {status: 403, code: "InvalidAccessKeyId", failed: keys, want: storage.ErrCredentials},
		"wrong secret":      {status: 403, code: "SignatureDoesNotMatch", failed: keys, want: storage.ErrCredentials},
		"missing bucket":    {status: 404, code: "NoSuchBucket", failed: keys, want: storage.ErrNotFound},
		"too many requests": {status: 503, code: "SlowDown", failed: keys, want: storage.ErrBusy},
		"error of a server": {status: 500, code: "InternalError", failed: keys, want: storage.ErrServer},
		"timeout":           {status: 400, code: "RequestTimeout", failed: keys, want: storage.ErrUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			var mu sync.Mutex
			var singly []string
			b := answering(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Method != http.MethodDelete && c.code == "" {
					http.Error(w, http.StatusText(c.status), c.status)
					return
				}
				if r.Method != http.MethodDelete {
					fail(w, c.status, c.code)
					return
				}
				key := strings.TrimPrefix(r.URL.Path, "/bucket/")
				mu.Lock()
				defer mu.Unlock()
				singly = append(singly, key)
				switch key {
				case c.denied:
					fail(w, http.StatusForbidden, "AccessDenied")
				case "ns/missing":
					fail(w, http.StatusNotFound, noSuchKey)
				default:
					w.WriteHeader(http.StatusNoContent)
				}
			})
			if failed, err := b.Delete(t.Context(), keys...); !errors.Is(err, c.want) || !slices.Equal(failed, c.failed) {
				t.Errorf("Delete returns %q, %v; want %q, %v", failed, err, c.failed, c.want)
			}
			mu.Lock()
			defer mu.Unlock()
			if slices.Sort(singly); !slices.Equal(singly, c.singly) {
				t.Errorf("Delete sends single requests for %q, want %q", singly, c.singly)
			}
		})
	}
}
