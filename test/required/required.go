// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package required checks the environment of tests, such as the programs that they need.
package required

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// NoError ends the test after an error.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Programs skips a test in a quick run, or if one of the programs is not installed; see Missing.
func Programs(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		NotQuick(t, "needs "+name)
		if _, err := exec.LookPath(name); err != nil {
			Missing(t, name+" is not installed: hack/install-deps.sh or hack/test-env.sh")
		}
	}
}

// Promtool returns the path of promtool, or skips the test if it is not installed; see Missing.
func Promtool(t testing.TB) string {
	t.Helper()
	return unpacked(t, "prometheus", "promtool")
}

// Alertmanager is like Promtool.
func Alertmanager(t testing.TB) string {
	t.Helper()
	return unpacked(t, "prometheus-alertmanager", "prometheus-alertmanager")
}

// unpacked finds a program that hack/install-deps.sh unpacks below the top of the repository.
func unpacked(t testing.TB, debianPackage, program string) string {
	t.Helper()
	NotQuick(t, "needs "+program)
	dir, err := os.Getwd()
	NoError(t, err)
	names := []string{program}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		names = append(names, filepath.Join(dir, "_output", debianPackage, "usr/bin", program))
	}
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	Missing(t, program+" is not installed: hack/install-deps.sh")
	return ""
}

// Zstandard skips a test if Debian's Python lacks the module zstandard; see Missing.
func Zstandard(t testing.TB) {
	t.Helper()
	NotQuick(t, "needs Python")
	if out, err := exec.Command("/usr/bin/python3", "-c", "import zstandard").CombinedOutput(); err != nil {
		Missing(t, "Python cannot import zstandard: hack/install-deps.sh\n"+string(out))
	}
}
