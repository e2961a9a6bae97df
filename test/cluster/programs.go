// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"example.io/coredump/hack/images/image"
)

// library matches a line of ldd(1) with the path of a library or of the loader.
var library = regexp.MustCompile(`(?m)(?:^|=>)\s+(/\S+) \(0x`)

// Programs returns the files of an image (image.Image) that contains programs of this machine: the
// programs, the loader and their libraries at the same paths. It does not include files that the
// programs read at run time. A name can also be the path of a library.
func Programs(ctx context.Context, names ...string) (map[string]string, error) {
	files := map[string]string{}
	for _, name := range names {
		path := name
		if !filepath.IsAbs(name) {
			var err error
			if path, err = exec.LookPath(name); err != nil {
				return nil, err
			}
		}
		include(files, path)
		out, err := exec.CommandContext(ctx, "ldd", path).CombinedOutput()
		if err != nil && !strings.Contains(string(out), "not a dynamic executable") {
			return nil, fmt.Errorf("ldd %s: %w: %s", path, err, out)
		}
		for _, l := range library.FindAllStringSubmatch(string(out), -1) {
			include(files, l[1])
		}
	}
	return files, nil
}

// NodeJS returns the files of an image with the node in the PATH as /usr/bin/node. The libraries of
// its own installation move with it, because it finds them by a relative path.
func NodeJS(ctx context.Context) (map[string]string, error) {
	node, err := exec.LookPath("node")
	if err == nil {
		node, err = filepath.EvalSymlinks(node)
	}
	if err != nil {
		return nil, err
	}
	installed, err := Programs(ctx, node)
	files := map[string]string{}
	for name, path := range installed {
		if rest, own := strings.CutPrefix(filepath.Clean(path), filepath.Dir(filepath.Dir(node))+"/"); own {
			name = "usr/" + rest
		}
		files[name] = path
	}
	return files, err
}

// Debugger returns the files of an image with gdb and the programs that a debug pod of kubectl
// coredump needs. If gdb has Python, they include the modules that it loads at the start.
func Debugger(ctx context.Context) (map[string]string, error) {
	files, err := Programs(ctx, "gdb", "/bin/sh", "cat", "tr", "grep", "sha256sum", "sleep", "uname", "chmod")
	if err != nil {
		return nil, err
	}
	modules, err := PythonModules(ctx, "gdb", "-nx", "-batch", "-ex", "python import gdb.unwinder, json; ")
	if err != nil && !strings.Contains(err.Error(), "Python scripting is not supported") {
		return nil, err
	}
	for _, path := range modules {
		include(files, path)
	}
	return files, nil
}

// PythonModules returns the files of the modules that Python loads at the start. It runs a command
// that executes Python code at the end of its last argument.
func PythonModules(ctx context.Context, command ...string) (paths []string, err error) {
	// resource is imported only for the directory of the C modules, which Python expects.
	const loaded = `import sys, resource; print("\n".join(m.__file__ for m in list(sys.modules.values()) if getattr(m, "__file__", None)))`
	command[len(command)-1] += loaded
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = []string{"PATH=" + image.SearchPath, "LC_ALL=C"} // as in the pod: the language determines the modules
	out, err := cmd.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", command[0], err, out)
	}
	for line := range strings.Lines(string(out)) {
		if line = strings.TrimSpace(line); filepath.IsAbs(line) {
			paths = append(paths, line)
		}
	}
	return paths, nil
}

func include(files map[string]string, path string) { files[strings.TrimPrefix(path, "/")] = path }
