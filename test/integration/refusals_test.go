// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/test/required"
)

func TestGCRemovesDumpsFromAStoreWithoutBatches(t *testing.T) {
	f := &shared
	for name, c := range map[string]struct {
		// status and code are the response to DeleteObjects.
		status int
		code   string
		// denyFirst also refuses to delete the first core singly.
		denyFirst bool
		// left is the number of cores that stay, and logged the error of gc.
		left   int
		logged string
	}{
		"denied":    {status: 403, code: "AccessDenied"},
		"missing":   {status: 501, code: "NotImplemented"},
		"invalid":   {status: 400, code: "InvalidArgument", denyFirst: true, left: 1, logged: "AccessDenied"},
		"wrong-key": {status: 403, code: "InvalidAccessKeyId", left: 3, logged: "InvalidAccessKeyId"},
	} {
		t.Run(name, func(t *testing.T) {
			ns := f.namespace(t, "batch-"+name)
			for i := range 3 {
				f.storeDump(t, f.newCrash(t, ns, time.Now().Add(time.Duration(i-10)*time.Minute)), "ready\n")
			}
			cores := func() []string {
				paths, err := filepath.Glob(filepath.Join(f.store.Data(), ns, "*", "*", "*.core*"))
				required.NoError(t, err)
				return paths
			}
			before := cores()
			proxy := f.storeProxy(t)
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Query().Has("delete"):
					refuse(w, c.status, c.code)
				case c.denyFirst && r.Method == http.MethodDelete && strings.HasSuffix(r.URL.Path, filepath.Base(before[0])):
					refuse(w, http.StatusForbidden, "AccessDenied")
				default:
					proxy.ServeHTTP(w, r)
				}
			}))
			defer server.Close()

			out, err := f.system.GC(t.Context(), f.storeFlag(server), "--remove-namespace="+ns+"/"+f.uid(t, ns))
			if got := cores(); len(before) != 3 || !slices.Equal(got, before[:c.left]) || (err != nil) != (c.left > 0) {
				t.Errorf("gc returns %v and leaves %q, want the first %d of the three cores %q\n%s", err, got, c.left, before, out)
			}
			contains(t, out, c.logged)
		})
	}
}

// The store then takes the bucket's name in the path of a list for a key.
func TestGCNamesAnEndpointThatContainsTheBucket(t *testing.T) {
	f := &shared
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, http.StatusNotFound, "NoSuchKey")
	}))
	defer server.Close()
	out, _ := f.system.GC(t.Context(), f.storeFlag(server))
	contains(t, out, "exitCode=3", "NoSuchKey", "the endpoint probably contains the name of the bucket")
}

func TestGCWorksWithOlderAndNewerAccountsOfAzure(t *testing.T) {
	for _, newest := range []string{"2026-06-06", "2027-06-06"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Ms-Request-Id", "id")
			switch versions := r.Header.Values("X-Ms-Version"); {
			case len(versions) != 1 || versions[0] > newest:
				refuse(w, http.StatusBadRequest, "InvalidHeaderValue")
			case r.URL.Query().Get("comp") == "list":
				fmt.Fprint(w, "<EnumerationResults><Blobs/><NextMarker/></EnumerationResults>")
			default:
				w.Header().Set("X-Ms-Error-Code", "BlobNotFound")
				w.WriteHeader(http.StatusNotFound)
			}
		}))
		defer server.Close()
		gc := exec.CommandContext(t.Context(), filepath.Join(shared.bin, "gc"), "--max-age=30d", "--dry-run",
			"--store=azblob://account/dumps?endpoint="+server.URL+"/account")
		gc.Env = []string{"AZURE_STORAGE_KEY=a2V5"}
		if out, err := gc.CombinedOutput(); err != nil {
			t.Errorf("gc returns %v for an account that knows the versions up to %s, want success\n%s", err, newest, out)
		}
	}
}

// refuse answers a request with an error in XML.
func refuse(w http.ResponseWriter, status int, code string) {
	http.Error(w, fmt.Sprintf("<Error><Code>%s</Code></Error>", code), status)
}

// storeProxy returns a handler that passes requests to the store.
func (f *fixture) storeProxy(t *testing.T) *httputil.ReverseProxy {
	t.Helper()
	endpoint, err := url.Parse(f.store.Endpoint)
	required.NoError(t, err)
	return httputil.NewSingleHostReverseProxy(endpoint)
}

// storeFlag returns the flag --store with another endpoint.
func (f *fixture) storeFlag(server *httptest.Server) string {
	return "--store=" + strings.Replace(f.store.URL(), url.QueryEscape(f.store.Endpoint), url.QueryEscape(server.URL), 1)
}
