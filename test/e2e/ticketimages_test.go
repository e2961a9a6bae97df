// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// ticketFiles contains the manifests of the tickets, and their programs.
const ticketFiles = "testdata/tickets/"

// loadTicketImages loads the images of the tickets, and reports whether they suffice for all of
// them. For that, COREDUMP_TICKETS must name the result of build-image.sh in ticketFiles.
func (f *fixture) loadTicketImages(t *testing.T) (all bool) {
	t.Helper()
	load := func(name, archive string, files map[string]string) {
		i := image.Image{Files: files, Archive: archive}
		required.NoError(t, f.node.LoadImage(t.Context(), "registry.example.com/"+name, i))
	}
	complete := os.Getenv("COREDUMP_TICKETS")
	packages := cmp.Or(complete, os.Getenv("COREDUMP_CORPUS"))
	if packages == "" {
		required.Missing(t, "the tickets need the packages of Debian 12")
	}
	load("reports-base:1", packages, map[string]string{"usr/local/bin/nginx": ticketFiles + "nginx"})
	f.loadTicketCheckout(t)

	files, err := cluster.Programs(t.Context(), "/usr/bin/python3")
	required.NoError(t, err)
	modules, err := cluster.PythonModules(t.Context(), "/usr/bin/python3", "-S", "-c", "import logging; ")
	required.NoError(t, err)
	for _, path := range modules {
		files[strings.TrimPrefix(path, "/")] = path
	}
	files["app/app.py"] = ticketFiles + "app.py"
	load("user/catalog:2.0.0", "", files)
	if complete == "" {
		return false
	}

	files, err = cluster.Programs(t.Context(), "/usr/bin/node")
	required.NoError(t, err)
	files["app/server.js"] = ticketFiles + "server.js"
	load("user/cart:3.0.0", "", files)
	return true
}

// loadTicketCheckout loads the image of the tickets that are written in Go.
func (f *fixture) loadTicketCheckout(t *testing.T) {
	t.Helper()
	source := filepath.Join(t.TempDir(), "main.go")
	copyFile(t, ticketFiles+"checkout.go.txt", source)
	stacktest.Run(t, "go", "build", "-trimpath", "-ldflags=-X main.version=1.0.0", "-o", source+".bin", source)
	i := image.Image{Files: map[string]string{"app/checkout": source + ".bin"}}
	required.NoError(t, f.node.LoadImage(t.Context(), "registry.example.com/user/checkout:1.0.0", i))
}
