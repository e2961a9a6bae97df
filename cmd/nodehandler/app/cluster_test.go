// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// serveObjects serves objects by their paths, and returns the path of a kubeconfig. The test fails
// if the client creates an object, except for Events with the given reasons or eventAboutMachine.
func serveObjects(t *testing.T, objects map[string]string, reasons ...string) (kubeconfig string) {
	t.Helper()
	reasons = append(reasons, eventAboutMachine)
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch object, found := objects[r.URL.Path]; {
		case r.Method == http.MethodPost:
			body, _ := io.ReadAll(r.Body)
			if !slices.ContainsFunc(reasons, func(reason string) bool { return bytes.Contains(body, []byte(reason)) }) {
				t.Errorf("the node handler has sent POST %s, want no new object", r.URL.Path)
			}
		case !found, r.URL.Query().Has("sendInitialEvents"): // the client then sends a list
			http.NotFound(w, r)
		case r.URL.Query().Has("watch"):
			<-r.Context().Done()
		default:
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, object)
		}
	}))
	server.Start()
	kubeconfig = filepath.Join(t.TempDir(), "kubeconfig")
	must(t, os.WriteFile(kubeconfig, fmt.Appendf(nil, `{"current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c"}}],
		"clusters": [{"name": "c", "cluster": {"server": %q}}]}`, server.URL), 0o600))
	return kubeconfig
}
