// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"example.io/coredump/cmd/kubectl-coredump/clustertest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

func TestSymbolsAreFoundAnywhereBelowADirectory(t *testing.T) {
	t.Setenv("DEBUGINFOD_URLS", "")
	c := clustertest.New(t, Command)
	program := stacktest.Build(t, 1)
	c.CrashStripped("checkout", "v1", time.Hour, program, "parse")
	dir := t.TempDir()
	required.NoError(t, os.MkdirAll(dir+"/v1/linux", 0o700))
	stacktest.Run(t, "mkfifo", dir+"/pipe")
	stacktest.Run(t, "strip", "-o", dir+"/stripped", program)
	stacktest.Run(t, "strip", "-g", "-o", dir+"/only-names", program)
	stacktest.Run(t, "objcopy", "--only-keep-debug", program, dir+"/v1/linux/any-name")
	link := filepath.Join(t.TempDir(), "artifacts")
	required.NoError(t, os.Symlink(dir, link))
	for _, path := range []string{dir, link} {
		c.Expect(0, []string{"null pointer in parse (http.c:2)"}, "info", "checkout", "--symbol-path="+path)
	}
}
