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
		"go.mod":                  {Data: []byte("module example.com/m\ngo 1.26\n")},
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
		got, err := incompatibleChanges(release, writeModule(t, test.apis, test.generated), publicPackages)
		if err != nil || strings.Join(got, "\n") != test.want {
			t.Errorf("%s: the incompatible changes are %q (%v), want %q", name, got, err, test.want)
		}
	}
}

func TestAllExportedNamesKeepTheirSignatures(t *testing.T) {
	const (
		public  = "pkg/apis/v1/limits.go"
		library = "pkg/node/node.go"
		command = "cmd/gc/app/app.go"
		program = "cmd/gc/main.go"
	)
	// with returns a module in which one file has another content. It removes an empty file.
	with := func(name, content string) string {
		texts := map[string]string{
			public:  "package v1; const Limit = 1",
			library: "package node; const Limit = 1; func Start() {}",
			command: "package app; func Run() {}",
			program: "package main; func Run() {}; func main() {}",
		}
		texts[name] = content
		files := fstest.MapFS{}
		for name, text := range texts {
			if text != "" {
				files[name] = &fstest.MapFile{Data: []byte(text)}
			}
		}
		dir := writeModule(t, change, client)
		required.NoError(t, os.CopyFS(dir, files))
		return dir
	}
	release := with("", "")
	for name, test := range map[string]struct{ file, content, want string }{
		"new value and name": {library, "package node; const Limit = 2; func Start() {}; func Stop() {}", ""},
		"name in a program":  {program, "package main; func main() {}", ""},
		"public value":       {public, "package v1; const Limit = 2", "./pkg/apis/v1.Limit: value changed from 1 to 2"},
		"removed constant":   {library, "package node; func Start() {}", "./pkg/node.Limit: removed"},
		"type of a constant": {library, `package node; const Limit = "1"; func Start() {}`,
			"./pkg/node.Limit: changed from untyped int to untyped string"},
		"new parameter": {command, "package app; func Run(int) {}",
			"./cmd/gc/app.Run: changed from func() to func(int)"},
		"removed package": {library, "", "package example.com/m/pkg/node: removed"},
	} {
		got, err := incompatibleChanges(release, with(test.file, test.content), allPackages)
		if err != nil || strings.Join(got, "\n") != test.want {
			t.Errorf("%s: the incompatible changes are %q (%v), want %q", name, got, err, test.want)
		}
	}
}

func TestUnreadableReleaseIsAnError(t *testing.T) {
	for name, release := range map[string]string{"empty": t.TempDir(), "invalid": writeModule(t, "type Change Missing", client)} {
		if got, err := incompatibleChanges(release, writeModule(t, change, client), publicPackages); err == nil {
			t.Errorf("the changes since an %s release are %q, want an error", name, got)
		}
	}
}
