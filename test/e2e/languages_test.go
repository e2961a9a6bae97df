// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/cluster"
)

// languagesImage contains programs in several languages, with their interpreters and libraries:
// those in test/e2e/stacks and pkg/stacktrace/tracer/testdata, which crash, and those in
// test/e2e/hang, whose threads wait for each other while they still answer at port 8080. Those in
// test/e2e/grow and gogrow run out of memory.
const languagesImage = "registry.example.com/languages:1"

// javaDir contains the classes Hang, Grow and Garbage, and a small runtime, on this machine and in
// the image.
var javaDir = dir + "/java"

// languages compiles the programs and loads their image, once for all tests. It returns the files
// of the image: paths on this machine by their paths in the image, without the leading slash.
func (f *fixture) languages(t *testing.T) map[string]string {
	t.Helper()
	f.building.Lock()
	defer f.building.Unlock()
	if f.languageFiles != nil {
		return f.languageFiles
	}
	programs := filepath.Join(dir, "languages")
	if err := os.MkdirAll(programs, 0o755); err != nil {
		t.Fatal(err)
	}
	var compilers errgroup.Group
	compilers.SetLimit(runtime.NumCPU())
	for name, command := range map[string][]string{
		"threads":   {"gcc", "-O2", "-g", "-fomit-frame-pointer", "-pthread", "crash/crash.c"},
		"stripped":  {"gcc", "-O2", "-s", "-pthread", "crash/crash.c"},
		"noid":      {"gcc", "-O2", "-g", "-Wl,--build-id=none", "-pthread", "crash/crash.c"},
		"recursion": {"gcc", "-O1", "-g", "stacks/recursion.c"},
		"bugs":      {"gcc", "-O2", "-g", "-w", "../../pkg/stacktrace/tracer/testdata/bugs.c"},
		"gobugs":    {"go", "build", "../../pkg/stacktrace/tracer/testdata/bugs.go"},
		"exception": {"g++", "-O2", "-g", "stacks/exception.cc"},
		"panic":     {"rustc", "-O", "-g", "-C", "panic=abort", "stacks/panic.rs"},
		"gohang":    {"go", "build", "./gohang"},
		"gogrow":    {"go", "build", "./gogrow"},
	} {
		compilers.Go(func() error {
			last := len(command) - 1 // go build requires the source after the flags
			cmd := exec.CommandContext(t.Context(), command[0], append(slices.Clone(command[1:last]), "-o", filepath.Join(programs, name), command[last])...)
			cmd.Dir = filepath.Join(f.repo, "test", "e2e")
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%v: %w\n%s", command, err, out)
			}
			return nil
		})
	}
	if err := compilers.Wait(); err != nil {
		t.Fatal(err)
	}
	names, err := filepath.Glob(programs + "/*")
	java, err2 := f.java(t)
	modules, err3 := cluster.PythonModules(t.Context(), "/usr/bin/python3", "-S", "-c", "import ctypes, socket, threading; ")
	libraries := slices.DeleteFunc(slices.Concat(modules, java), func(path string) bool { return filepath.Ext(path) != ".so" })
	files, err4 := cluster.Programs(t.Context(), slices.Concat(names, libraries, []string{"/usr/bin/python3"})...)
	node, err5 := cluster.NodeJS(t.Context())
	if err := errors.Join(err, err2, err3, err4, err5); err != nil {
		t.Fatal(err)
	}
	maps.Copy(files, node)
	for _, path := range slices.Concat(modules, java) {
		files[strings.TrimPrefix(path, "/")] = path
	}
	for _, path := range names {
		delete(files, strings.TrimPrefix(path, "/"))
		files[filepath.Base(path)] = path
	}
	// The debug information of this program is in two other files.
	split := filepath.Join(dir, "split")
	stacktest.Run(t, "sh", "-ec", `gcc -O2 -g -gsplit-dwarf -pthread -o $0 $1; objcopy --only-keep-debug $0 $0.debug
		objcopy --strip-all --add-gnu-debuglink=$0.debug $0`, split, filepath.Join(f.repo, "test", "e2e", "crash", "crash.c"))
	for _, suffix := range []string{"", ".debug", "-crash.dwo"} {
		files["split"+suffix] = split + suffix
	}
	for _, script := range []string{"abort.py", "abort.js", "bugs.py", "bugs.js"} {
		files[script] = filepath.Join(f.repo, "pkg", "stacktrace", "tracer", "testdata", script)
	}
	for _, script := range []string{"hang.py", "hang.js"} {
		files[script] = filepath.Join(f.repo, "test", "e2e", "hang", script)
	}
	for _, script := range []string{"grow.py", "grow.js"} {
		files[script] = filepath.Join(f.repo, "test", "e2e", "grow", script)
	}
	if err := f.node.LoadImage(t.Context(), languagesImage, image.Image{Files: files}); err != nil {
		t.Fatal(err)
	}
	f.languageFiles = files
	return files
}

// java compiles the Java programs, and returns the paths of their classes and of a small runtime.
// There are none without a JDK.
func (f *fixture) java(t *testing.T) (paths []string, err error) {
	t.Helper()
	compilers := stacktest.Runtimes(t, "javac")
	if len(compilers) == 0 {
		return nil, nil
	}
	if err := os.RemoveAll(javaDir); err != nil { // of a call that failed
		return nil, err
	}
	stacktest.Run(t, compilers[0], "-g", "-d", javaDir, filepath.Join(f.repo, "test", "e2e", "hang", "Hang.java"),
		filepath.Join(f.repo, "test", "e2e", "heap", "Shop.java"),
		filepath.Join(f.repo, "test", "e2e", "grow", "Grow.java"), filepath.Join(f.repo, "test", "e2e", "grow", "Garbage.java"))
	stacktest.Run(t, filepath.Join(filepath.Dir(compilers[0]), "jlink"), "--add-modules=java.base", "--no-man-pages", "--no-header-files", "--output="+javaDir+"/runtime")
	return paths, filepath.WalkDir(javaDir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			paths = append(paths, path)
		}
		return err
	})
}
