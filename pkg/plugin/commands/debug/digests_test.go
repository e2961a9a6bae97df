// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/test/required"
)

func TestDebugWithFilesWithoutABuildID(t *testing.T) {
	program, library, core := stacktest.CrashInLibrary(t, "-Wl,--build-id=none")
	executable := clustertest.Read(t, program)
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	c.Modules = map[string][]byte{}
	var digests []contextarchive.Digest
	parsed, _ := stacktest.Files(t, core)
	for _, m := range parsed.CrashInfo().Modules[:2] {
		content := clustertest.Read(t, m.Path)
		sum := fmt.Sprintf("%x", sha256.Sum256(content))
		c.Modules[sum] = content
		digests = append(digests, contextarchive.Digest{Start: m.Start, Executable: m.Path == program, SHA256: sum})
	}
	c.AddContext(c.Dump("checkout", time.Hour, clustertest.Read(t, core)),
		contextarchive.File{Name: contextarchive.DigestsFile, Data: contextarchive.EncodeDigests(digests)})
	// This machine lacks the program, and has another library with the same path and size.
	moved := program + ".moved"
	required.NoError(t, os.Rename(program, moved))
	other := bytes.ReplaceAll(clustertest.Read(t, library), []byte("checkout_total"), []byte("local_function"))
	required.NoError(t, os.WriteFile(library, other, 0o600))

	stack := []string{"checkout_total (p=0x0)", "total.c:1", "main", "server.c:1"}
	open(c, stack, "--", "-batch", "-ex", "bt")
	open(c, stack, "--dir="+c.Dir, "--", "-batch", "-ex", "bt")
	open(c, stack, "--dir="+c.Dir, "--executable="+moved, "--", "-batch", "-ex", "bt")
	open(c, []string{"local_function (p=0x0)", "server.c:1"}, "--sysroot=/", "--", "-batch", "-ex", "bt")

	t.Setenv("DEBUGINFOD_URLS", c.HTTP.URL)
	t.Setenv("DEBUGINFOD_CACHE_PATH", t.TempDir())
	c.InstallOnly("dlv")
	c.Exec = func(_ context.Context, p cli.Program) error {
		if !bytes.Equal(clustertest.Read(t, p.Args[len(p.Args)-2]), executable) {
			t.Errorf("ran %q, want the executable that crashed", p.Args)
		}
		return nil
	}
	delve := []string{"debug", "checkout", "--debugger=delve", "--dir=" + c.Dir}
	c.Expect(0, nil, delve...)
	c.Locked(func() {
		if requests := strings.Join(c.Requests, "\n"); strings.Contains(requests, "/buildid/") {
			t.Errorf("want no request to debuginfod, got:\n%s", requests)
		}
		c.Modules[digests[0].SHA256] = other
	})
	c.Expect(2, []string{"has another SHA-256", "delve requires the executable"}, delve...)
}
