// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-containerregistry/pkg/registry"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/hack/images/release"
	"example.io/coredump/test/checkout"
)

// fault can respond instead of the registry, and reports whether it did.
type fault func(http.ResponseWriter, *http.Request) bool

// prepare starts an empty registry, and changes to a minimal repository that can be released.
func prepare(t *testing.T, intercept fault) release.Config {
	t.Helper()
	const chart = "artifacts/helm/coredump/"
	files := fstest.MapFS{
		".gitignore":   {Data: []byte("_output\n")},
		"CHANGELOG.md": {Data: []byte("# Changelog\n\n## " + image.Version[1:] + "\n\n### [New](docs/new.md)\n\n## 0.0.1\n\nOld\n")},
		"hack/krew.sh": {Data: []byte("#!/bin/sh\nmkdir -p \"$3\"\n"), Mode: 0o755},
	}
	for _, file := range []string{"Chart.yaml", "values.yaml", "README.md", "monitoring/rules.yaml", "templates/NOTES.txt"} {
		files[chart+file] = &fstest.MapFile{Data: []byte(read(t, "../../"+chart+file))}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	t.Chdir(checkout.Clone(t, dir))
	t.Setenv("HOME", dir) // without settings of git and Docker
	t.Setenv("DOCKER_CONFIG", dir)
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if intercept == nil || !intercept(w, r) {
			handler.ServeHTTP(w, r)
		}
	}))
	server.Start()
	config := release.Config{Version: image.Version, Registry: server.Listener.Addr().String() + "/coredump"}
	t.Setenv("REGISTRY", config.Registry)
	return config
}

// releaseFor releases images without programs.
func releaseFor(t *testing.T, config release.Config, architecture string) error {
	r, err := release.New(t.Context(), config)
	if err != nil {
		return err
	}
	images := map[string][]image.Image{}
	for _, p := range image.Programs {
		images[p.Name] = small(architecture)
	}
	if err := r.Write(t.Context(), images); err != nil {
		return err
	}
	return r.Publish(t.Context())
}

// push publishes an image of gc as "make push" does, and returns the tags that it has set.
func push(t *testing.T, tags ...string) (pushed []string, err error) {
	names, err := references(tags, true)
	if err == nil {
		err = dropReleased(t.Context(), names)
	}
	if err != nil {
		return nil, err
	}
	for _, tag := range names["gc"] {
		pushed = append(pushed, tag.TagStr())
	}
	return pushed, publish(t.Context(), names["gc"], small("amd64"))
}

func small(architecture string) []image.Image {
	return []image.Image{{Architecture: architecture, Files: map[string]string{"file": "CHANGELOG.md"}}}
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s returned %v, want an error with %q", what, err, want)
	}
}
