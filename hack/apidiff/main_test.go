// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"example.io/coredump/test/required"
)

const (
	change = "type Change struct{ Version string }"
	client = "type Client interface{ Get() }"
)

// writeModule returns the directory of a module with the declarations of its two public packages.
func writeModule(t *testing.T, apis, generated string) string {
	t.Helper()
	dir := t.TempDir()
	required.NoError(t, os.CopyFS(dir, fstest.MapFS{
		"go.mod":                  {Data: []byte("module example.com/m\ngo 1.27\n")},
		"pkg/apis/v1/types.go":    {Data: []byte("package v1\n" + apis)},
		"pkg/generated/client.go": {Data: []byte("package generated\n" + generated)},
	}))
	return dir
}

func TestOnlyChangesThatBreakProgramsAreReported(t *testing.T) {
	release := writeModule(t, change, client)
	for name, test := range map[string]struct{ apis, generated, want string }{
		"additions": {"type Change struct{ Version, Commit string }", client + "; func GetLog() {}", ""},
		"slice in a comparable struct": {"type Change struct{ Version string; Pods []string }", client,
			"./pkg/apis/v1.Change: old is comparable, new is not"},
		"method of an interface": {change, "type Client interface{ Get(); GetLog() }", "./pkg/generated.Client.GetLog: added"},
		"removed field":          {"type Change struct{}", client, "./pkg/apis/v1.Change.Version: removed"},
	} {
		got, err := incompatibleChanges(release, writeModule(t, test.apis, test.generated))
		if err != nil || strings.Join(got, "\n") != test.want {
			t.Errorf("%s: the incompatible changes are %q (%v), want %q", name, got, err, test.want)
		}
	}
}

func TestOnlyListedChangesOfLibrariesAreAccepted(t *testing.T) {
	defer func(list []string) { ofLibraries = list }(ofLibraries)
	ofLibraries = []string{"k8s.io/cache.Informer.Shard: added"}
	withLibrary := func(methods string) string {
		dir := writeModule(t, change, `import "k8s.io/cache"; type Informer interface{ cache.Informer }`)
		required.NoError(t, os.CopyFS(dir, fstest.MapFS{
			"go.work":        {Data: []byte("go 1.27\nuse (\n.\n./cache\n)\n")},
			"cache/go.mod":   {Data: []byte("module k8s.io/cache\ngo 1.27\n")},
			"cache/cache.go": {Data: []byte("package cache\ntype Informer interface{ " + methods + " }")},
		}))
		return dir
	}
	got, err := incompatibleChanges(withLibrary("Run()"), withLibrary("Run(); Shard(); Stop()"))
	if want := "k8s.io/cache.Informer.Stop: added"; err != nil || strings.Join(got, "\n") != want {
		t.Errorf("the incompatible changes are %q (%v), want only %q", got, err, want)
	}
}

func TestUnreadableReleaseIsAnError(t *testing.T) {
	for name, release := range map[string]string{"empty": t.TempDir(), "invalid": writeModule(t, "type Change Missing", client)} {
		if got, err := incompatibleChanges(release, writeModule(t, change, client)); err == nil {
			t.Errorf("the changes since an %s release are %q, want an error", name, got)
		}
	}
}
