// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debuginfod

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A server that stops sending is not used again.
func TestFindSkipsSlowServers(t *testing.T) {
	_, debug, buildID := build(t)
	working, _ := serve(t, map[string]string{"/buildid/" + buildID + "/debuginfo": debug})
	t.Setenv("DEBUGINFOD_TIMEOUT", "7")
	for _, sent := range []string{"", "\x7fELF"} {
		slow := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if sent != "" {
				_, _ = w.Write([]byte(sent))
				_ = http.NewResponseController(w).Flush()
			}
			<-r.Context().Done()
		}))
		slow.Start()
		f := FromEnvironment(&Waits{}, io.Discard)
		if f.Timeout != 7*time.Second {
			t.Errorf("the timeout is %v", f.Timeout)
		}
		f.Timeout = 10 * time.Millisecond
		f.Cache = t.TempDir()
		f.Servers = []string{slow.URL}
		_, _, err := f.Find(t.Context(), "abcd") // requests two files
		if err == nil || !strings.Contains(err.Error(), "DEBUGINFOD_TIMEOUT") || !strings.Contains(err.Error(), "skip "+slow.URL) {
			t.Errorf("got error %v", err)
		}
		if left, err := filepath.Glob(filepath.Join(f.Cache, "*", "*")); err != nil || len(left) > 0 {
			t.Errorf("incomplete files are left: %v, %v", left, err)
		}
		f.Timeout = time.Hour
		f.Servers = append(f.Servers, working)
		find(t, f, buildID)
	}
}

func TestFindUsesFileURLs(t *testing.T) {
	_, debug, buildID := build(t)
	dir := filepath.Join(t.TempDir(), "a b")
	if err := os.MkdirAll(filepath.Join(dir, "buildid", buildID), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(debug, filepath.Join(dir, "buildid", buildID, "debuginfo")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DEBUGINFOD_CACHE_PATH", t.TempDir())
	t.Setenv("DEBUGINFOD_URLS", "file:///missing file://"+strings.ReplaceAll(dir, " ", "%20"))
	find(t, FromEnvironment(&Waits{}, io.Discard), buildID)
}

func TestFindSendsHeadersFromFile(t *testing.T) {
	_, debug, buildID := build(t)
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer a:b" || r.Header.Get("X-Team") != "shop" {
			http.Error(w, "", http.StatusUnauthorized)
			return
		}
		http.ServeFile(w, r, debug)
	}))
	server.Start()
	headers := filepath.Join(t.TempDir(), "headers")
	t.Setenv("DEBUGINFOD_CACHE_PATH", t.TempDir())
	t.Setenv("DEBUGINFOD_URLS", server.URL)
	t.Setenv("DEBUGINFOD_HEADERS_FILE", headers)
	_, _, err := FromEnvironment(&Waits{}, io.Discard).Find(t.Context(), buildID)
	if err == nil || !strings.Contains(err.Error(), "401 Unauthorized") || !strings.Contains(err.Error(), "DEBUGINFOD_HEADERS_FILE") {
		t.Errorf("without the file: got error %v", err)
	}
	if err := os.WriteFile(headers, []byte("Authorization: Bearer a:b\n\n  \nX-Team: shop\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	find(t, FromEnvironment(&Waits{}, io.Discard), buildID)
}

func TestErrorsDoNotContainCredentials(t *testing.T) {
	stopped := httptest.NewServer(http.NotFoundHandler())
	stopped.Close()
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		switch behavior, _, _ := strings.Cut(r.URL.Path[1:], "/"); {
		case user != "SECRET" && password != "SECRET":
			w.WriteHeader(http.StatusUnauthorized)
		case behavior == "hang":
			<-r.Context().Done()
		case behavior == "redirect":
			http.Redirect(w, r, stopped.URL+"/file?X-Amz-Signature=SECRET", http.StatusFound)
		case behavior == "missing":
			http.NotFound(w, r)
		}
	}))
	server.Start()
	host := server.Listener.Addr().String()
	for url, want := range map[string]string{
		"alice:SECRET@" + host + "/missing":          "404",
		"SECRET@" + host + "/missing":                "404",
		"alice:SECRET@" + host + "/empty":            "EOF",
		"alice:SECRET@" + host + "/hang":             "skip",
		"alice:SECRET@" + host + "/redirect":         "refused",
		"alice:SECRET/x@" + host:                     "invalid",
		"SECRET@" + stopped.Listener.Addr().String(): "refused",
	} {
		f := withServers(t.TempDir(), "http://"+url)
		if want == "skip" {
			f.Timeout = 10 * time.Millisecond
		}
		_, _, err := f.Find(t.Context(), "abcd")
		text := fmt.Sprint(err)
		if strings.Contains(text, "SECRET") || !strings.Contains(text, want) || !strings.Contains(text, "xxxxx@127.0.0.1:") {
			t.Errorf("Find with %s returns %q, want %q and the server without its credentials", url, text, want)
		}
	}
}
