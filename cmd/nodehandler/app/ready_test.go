// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/ports"
)

// withoutNodePrefix imitates S3 with a policy that allows only writes, and none below _node/.
func withoutNodePrefix(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	if r.Method != http.MethodPut || strings.Contains(r.URL.Path, "/_node/") {
		http.Error(w, "<Error><Code>AccessDenied</Code><Message>no policy allows it</Message></Error>", http.StatusForbidden)
		return
	}
	const checksum = "X-Amz-Checksum-Crc64nvme"
	w.Header().Set(checksum, r.Header.Get(checksum))
	w.Header().Set("ETag", `"1"`)
}

// get returns the answer of the node handler on a port, or the error.
func get(port, path string) string {
	resp, err := http.Get("http://127.0.0.1:" + port + path)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}

func TestNodeIsNotReadyUntilItHasStoredSomething(t *testing.T) {
	store := httptest.NewTestServer(t, http.HandlerFunc(withoutNodePrefix))
	store.Start()
	(&storagetest.S3{}).SetenvOf(t, "id", "secret")
	port, err := ports.Reserve()
	must(t, err)
	d := &dumps{dir: t.TempDir()}
	h := startProcess(t, nil, "--store=s3://dumps?endpoint="+store.URL, "--listen-address=127.0.0.1:"+port, d.dir)
	readyz := func() string { return get(port, "/readyz") }
	h.eventually(t, "/readyz has the reason of the store, and names _node/", func() bool {
		text := readyz()
		return strings.Contains(text, "no policy allows it") && strings.Contains(text, "objects below _node/")
	})
	d.add(t, 0, 1<<16)
	h.eventually(t, "the stored dump has made the node ready", func() bool { return readyz() == "ok\n" })
}
