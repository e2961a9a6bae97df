// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stacktest

import (
	"bytes"
	"flag"
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

var goCommand = flag.String("go", "go", "the go command that builds the programs of the tests")

// BuildGo builds the Go program in a file or a directory, and returns its path. The program is in a
// module with the compiler's version, so it has the language and the defaults of that version.
func BuildGo(t testing.TB, source string, flags ...string) string {
	t.Helper()
	required.Programs(t, *goCommand)
	dir := t.TempDir()
	run := func(args ...string) string {
		cmd := exec.Command(*goCommand, args...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GOFLAGS=", "CC=gcc")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v failed: %v\n%s", cmd, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	if filepath.Ext(source) != ".go" {
		source += "/."
	}
	Run(t, "cp", "-r", source, dir)
	module := "module program\ngo " + strings.TrimPrefix(version.Lang(run("env", "GOVERSION")), "go") + "\n"
	required.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte(module), 0o600))
	run(append([]string{"build", "-trimpath", "-o", "program"}, flags...)...)
	return filepath.Join(dir, "program")
}

// AsFutureGo returns a copy of a Go program that claims to be built with Go 1.99.
func AsFutureGo(t testing.TB, program string) string {
	t.Helper()
	content, err := os.ReadFile(program)
	required.NoError(t, err)
	_, info, _ := bytes.Cut(content, []byte("\xff Go buildinf:")) // see debug/buildinfo
	copy(regexp.MustCompile(`go1\.\d\d`).Find(info), "go1.99")
	future := filepath.Join(t.TempDir(), filepath.Base(program))
	required.NoError(t, os.WriteFile(future, content, 0o700))
	return future
}
