// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/editor"
	"example.io/coredump/test/required"
)

// editorImage contains the programs of editorSources in /app. None of its files is on this machine.
const (
	editorImage   = "registry.example.com/editor:1"
	editorSources = imageFiles + "editor"
)

// editorCases are the crashes of editorImage, by the names of their pods.
var editorCases = map[string]struct {
	command string
	entries []string
	place   editor.Place
}{
	// lldb 14 cannot read the argument of sum_column, which GCC has optimized.
	"python": {"/usr/bin/python3 -S /app/report.py", []string{editor.GDB, editor.LLDB},
		editor.Place{Function: "total", File: "fastsum.c", Source: "sum_column(&c)", Variable: "c.rows", Value: "12"}},
	// lldb 14 evaluates expressions as C++, and then reads a wrong field of a Rust struct.
	"rust": {"/app/indexer", []string{editor.GDB},
		editor.Place{Function: "indexer::rank", File: "indexer.rs", Source: "doc.words[position]", Variable: "(*doc).words.len", Value: "3"}},
	"go": {"/app/orders", []string{editor.Go},
		editor.Place{Function: "main.total", File: "orders.go", Source: "o.Customer.Discount", Variable: "o.ID", Value: "A-1042"}},
	"cpp": {"/app/ledger", []string{editor.GDB, editor.LLDB},
		editor.Place{Function: "book", File: "ledger.cc", Source: "balance += ", Variable: "b.cents", Value: "95000"}},
	"musl": {"/app/resize", []string{editor.GDB, editor.LLDB},
		editor.Place{Function: "clear", File: "resize.c", Source: "p->pixels[", Variable: "p->width", Value: "640"}},
}

// One download leads to the source line and a variable, after the pod is deleted.
func TestDownloadWithProgramsOpensInAnEditor(t *testing.T) {
	f := sideBySide(t)
	workspace := t.TempDir()
	required.NoError(t, f.node.LoadImage(t.Context(), editorImage, buildForEditor(t, workspace)))
	ns := f.namespace(t, "editor")
	user := f.user(t, ns)
	create := func(name, command string, dumps bool) *corev1.Pod {
		pod := crashing(ns, name, strings.Fields(command)...)
		pod.Spec.Containers[0].Image = editorImage
		if dumps {
			pod.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "GOTRACEBACK", Value: "crash"}}
			pod.Spec.ShareProcessNamespace = new(true)
		}
		return f.create(t, recommended, pod)
	}
	create("panic", "/app/orders", false)
	var pods []*corev1.Pod
	for name, c := range editorCases {
		pods = append(pods, create(name, c.command, true))
	}
	for _, pod := range pods {
		f.awaitDumps(t, user, pod, 1)
	}
	await(t, func(context.Context) error {
		_, stderr, code := f.runPlugin(t, user, "debug", "panic", "-n", ns)
		if code != 4 || !strings.Contains(stderr, "GOTRACEBACK=crash") || !strings.Contains(stderr, "PID 1") {
			return fmt.Errorf("debug exits with %d, want 4 and the settings for a core:\n%s", code, stderr)
		}
		return nil
	})
	f.admin(t, "delete", "pods", "--all", "-n", ns, "--grace-period=1")

	for name, c := range editorCases {
		t.Run(name, func(t *testing.T) {
			cache := t.TempDir()
			args := []string{"download", name, "-n", ns, "--with-programs", "--wait", "-o", t.TempDir()}
			if name == "rust" {
				args = append(args, "--symbol-path="+filepath.Join(workspace, "symbols"))
			}
			var stderr strings.Builder
			cmd := f.pluginCommand(t.Context(), user, args...)
			cmd.Env = append(cmd.Env, "XDG_CACHE_HOME="+cache)
			cmd.Stderr = &stderr
			stdout, err := cmd.Output()
			if err != nil || strings.Contains(stderr.String(), "warning") || strings.Contains(stderr.String(), "lacks") {
				t.Fatalf("download: %v, want all files:\n%s", err, &stderr)
			}
			core := strings.TrimSpace(string(stdout))
			if name != "go" { // it has no libraries
				expectOtherLibraries(t, core+".files/sysroot")
			}
			e := editor.Editor{Repository: f.repo, Workspace: workspace}
			switch name {
			case "go":
				e.BuildPath = "example.com/orders"
			case "python": // as the support of a vendor gets it
				unpacked := t.TempDir()
				stacktest.Run(t, "sh", "-ec", `tar -cC "$0" . | tar -xC "$1"; rm -r "$0" "$2"`, filepath.Dir(core), unpacked, cache)
				core = filepath.Join(unpacked, filepath.Base(core))
				e.Wrapper = []string{"unshare", "--net"}
			}
			for _, entry := range c.entries {
				t.Run(entry, func(t *testing.T) { e.Expect(t, entry, core, c.place) })
			}
		})
	}
}

// expectOtherLibraries checks that this machine has some paths of a sysroot, but none of its files.
func expectOtherLibraries(t *testing.T, sysroot string) {
	t.Helper()
	compared := 0
	required.NoError(t, fs.WalkDir(os.DirFS(sysroot), ".", func(name string, _ fs.DirEntry, err error) error {
		own, ownErr := os.ReadFile("/" + name)
		if err != nil || ownErr != nil {
			return err
		}
		compared++
		saved, err := os.ReadFile(filepath.Join(sysroot, name))
		if bytes.Equal(saved, own) {
			t.Errorf("download saved /%s of this machine, want the file of the image", name)
		}
		return err
	}))
	if compared == 0 {
		t.Errorf("this machine has no path of %s, want other builds of its libraries", sysroot)
	}
}

// buildForEditor returns editorImage. It leaves the sources in workspace, and the Rust program
// before strip in its directory symbols.
func buildForEditor(t *testing.T, workspace string) image.Image {
	required.Programs(t, "g++", "musl-gcc", "rustc")
	required.NoError(t, os.CopyFS(workspace, os.DirFS(editorSources)))
	app := t.TempDir()
	stacktest.Run(t, "sh", "-ec", `cd "$0"; mkdir symbols; flags="-g -O2 -ffile-prefix-map=$0=/src"
		gcc $flags -shared -fPIC -I/usr/include/$(readlink /usr/bin/python3) -o $1/fastsum.so fastsum.c
		g++ $flags -pthread -o $1/ledger ledger.cc
		musl-gcc $flags -o $1/resize resize.c
		rustc -g -C opt-level=1 -C panic=abort --remap-path-prefix="$0"=/src -o symbols/indexer indexer.rs
		strip -o $1/indexer symbols/indexer
		mkdir go; cp orders.go.txt go/orders.go; mv orders.go.txt orders.go; echo 'module example.com/orders' >go/go.mod
		GOFLAGS= CGO_ENABLED=0 go build -C go -trimpath -o $1/orders
		cp report.py $1`, workspace, app)
	modules, err := cluster.PythonModules(t.Context(), "/usr/bin/python3", "-S", "-c", "import threading; ")
	required.NoError(t, err)
	loaders, _ := filepath.Glob("/lib/ld-musl-*.so.1")
	i := imageWith(t, "/usr/bin/python3", app+"/ledger", app+"/indexer")
	for _, path := range append(modules, loaders...) {
		i.Files[path[1:]] = path
	}
	others := t.TempDir()
	for name, path := range i.Files {
		if filepath.Dir(path) == app {
			delete(i.Files, name)
		} else if filepath.Ext(path) != ".py" {
			i.Files[name] = otherBuild(t, path, others)
		}
	}
	programs, _ := filepath.Glob(app + "/*")
	for _, path := range programs {
		i.Files["app/"+filepath.Base(path)] = path
	}
	i.Uncompressed = true
	return i
}

// otherBuild returns a copy of a program in a directory, with another build ID and SHA-256.
func otherBuild(t *testing.T, path, dir string) string {
	content, err := os.ReadFile(path)
	id, idErr := hex.DecodeString(dumpfiles.BuildID(path))
	required.NoError(t, errors.Join(err, idErr))
	if len(id) > 0 {
		content[bytes.Index(content, id)]++
	}
	other := filepath.Join(dir, filepath.Base(path))
	required.NoError(t, os.WriteFile(other, append(content, 0), 0o755))
	return other
}
