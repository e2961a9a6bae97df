// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
)

func TestErrorsDoNotPrintTheCredentialsOfURLs(t *testing.T) {
	c := clustertest.New(t, Command)
	stopped := httptest.NewServer(http.NotFoundHandler())
	stopped.Close()
	host := stopped.Listener.Addr().String()
	withProxy := func(url string) string {
		path := filepath.Join(t.TempDir(), "kubeconfig")
		required.NoError(t, os.WriteFile(path, []byte(`{"apiVersion": "v1", "kind": "Config", "current-context": "a",
			"contexts": [{"name": "a", "context": {"cluster": "a"}}],
			"clusters": [{"name": "a", "cluster": {"server": "`+c.HTTP.URL+`", "proxy-url": "`+url+`"}}]}`), 0o600))
		return "--kubeconfig=" + path
	}
	for _, args := range [][]string{
		{"list", "--server=http://alice:SECRET@" + host},
		{"list", "--server=http://SECRET@" + host},
		{"status", "--server=http://SECRET@" + host},
		{"version", "--server=http://SECRET@" + host},
		{"list", withProxy("http://alice:SECRET@" + host)},
		{"list", withProxy("ftp://alice:SECRET@" + host)},
		{"list", withProxy("http://alice:SECRET%@" + host)},
		{"notify", "--alertmanager=http://alice:SECRET@" + host},
		{"notify", `--alertmanager=http://alice:SECRET"@` + host},
		{"notify", "http://alice:SECRET@" + host},
	} {
		c.Run(args...)
		if output := c.Out.String() + c.Err.String(); output == "" || strings.Contains(output, "SECRET") {
			t.Errorf("%q printed %q, want a message without the credentials", args, output)
		}
	}
}
