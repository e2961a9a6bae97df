// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcs

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
	"example.io/coredump/pkg/storage/storagetest"
)

// answering returns a bucket that sends its requests to the handler.
func answering(t *testing.T, handler http.HandlerFunc) *httpstore.Bucket {
	t.Helper()
	server := httptest.NewTestServer(t, handler)
	server.Start()
	return open(t, Options{Bucket: "bucket", Endpoint: server.URL, Attempts: 1})
}

func answer(w http.ResponseWriter, status int, body string) {
	w.Header().Set("Content-Type", "application/json; charset=UTF-8")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body)
}

func fail(w http.ResponseWriter, status int, message string) {
	answer(w, status, fmt.Sprintf(`{"error": {"code": %d, "message": %q, "errors": [{"reason": "x"}]}}`, status, message))
}

func TestKindsOfErrors(t *testing.T) {
	for status, want := range map[int]error{
		400: nil, 401: storage.ErrCredentials, 403: storage.ErrDenied, 408: storage.ErrUnavailable,
		410: storage.ErrUnavailable, 429: storage.ErrUnavailable, 500: storage.ErrUnavailable, 503: storage.ErrUnavailable,
	} {
		b := answering(t, func(w http.ResponseWriter, _ *http.Request) { fail(w, status, "the reason\nand more") })
		for operation, err := range storagetest.Requests(t, b) {
			if status == 403 && (operation == "stat" || operation == "open") {
				continue // see httpstore.Bucket.Stat
			}
			text := fmt.Sprint(err)
			if !strings.HasSuffix(text, fmt.Sprintf("the reason, HTTP status %d", status)) {
				t.Errorf("%s: got %v", operation, err)
			}
			if want != nil && !errors.Is(err, want) || errors.Is(err, storage.ErrUnavailable) != (want == storage.ErrUnavailable) {
				t.Errorf("%s with status %d: got %v, want %v", operation, status, err, want)
			}
		}
	}
}

// Google also sends the status 412 if a policy of the organization forbids the object.
func TestForbiddenObjectDoesNotExist(t *testing.T) {
	b := answering(t, func(w http.ResponseWriter, _ *http.Request) {
		fail(w, http.StatusPreconditionFailed, "Request violates constraint 'constraints/gcp.restrictNonCmekServices'")
	})
	for ifAbsent, exists := range map[bool]bool{false: false, true: true} {
		_, err := b.Put(t.Context(), "key", strings.NewReader("core"), storage.PutOptions{IfAbsent: ifAbsent, MaxSize: 4})
		if err == nil || errors.Is(err, storage.ErrExists) != exists {
			t.Errorf("IfAbsent %v: %v", ifAbsent, err)
		}
	}
	if _, err := b.Stat(t.Context(), "key"); err == nil || errors.Is(err, storage.ErrExists) {
		t.Errorf("Stat = %v, want an error other than ErrExists", err)
	}
}

func TestInvalidListIsNotEmptyBucket(t *testing.T) {
	for name, body := range map[string]string{"nothing": "", "another object": "{}"} {
		errs := storagetest.Requests(t, answering(t, func(w http.ResponseWriter, _ *http.Request) { answer(w, 200, body) }))
		for _, operation := range []string{"ping", "list", "list directories"} {
			if err := errs[operation]; !errors.Is(err, storage.ErrUnavailable) {
				t.Errorf("%s, %s: got %v, want %v", name, operation, err, storage.ErrUnavailable)
			}
		}
	}
}

func TestListRequestsAllPages(t *testing.T) {
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		names := `"items": [{"name": %q, "generation": "1", "timeCreated": "2020-02-29T12:00:00Z"}]`
		if r.URL.Query().Has("delimiter") {
			names = `"prefixes": ["%s/"]`
		}
		switch r.URL.Query().Get("pageToken") {
		case "":
			answer(w, 200, `{"kind": "storage#objects", "nextPageToken": "2", `+fmt.Sprintf(names, "a")+`}`)
		case "2": // a page can be empty
			answer(w, 200, `{"kind": "storage#objects", "nextPageToken": "3"}`)
		case "3":
			answer(w, 200, `{"kind": "storage#objects", `+fmt.Sprintf(names, "b")+`}`)
		}
	})
	var keys, dirs []string
	for o, err := range b.List(t.Context(), "", "") {
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, o.Key)
	}
	for dir, err := range b.ListDirs(t.Context(), "", "") {
		if err != nil {
			t.Fatal(err)
		}
		dirs = append(dirs, dir)
	}
	if want := []string{"a", "b"}; !slices.Equal(keys, want) || !slices.Equal(dirs, want) {
		t.Errorf("got the keys %q and the directories %q, want %q", keys, dirs, want)
	}
}
