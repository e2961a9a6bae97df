// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/commands/download"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/editor"
	"example.io/coredump/test/required"
)

// lldbTimeout ends an lldb that hangs. It needs about a second.
const lldbTimeout = time.Minute

// crashWithThreeLibraries returns a core, and the directory with its sources. All libraries have
// debug information.
func crashWithThreeLibraries(t *testing.T) (core []byte, workspace string) {
	t.Helper()
	required.Programs(t, "gcc")
	workspace = t.TempDir()
	stacktest.Run(t, "sh", "-ec", `cd "$0"
		for name in total tax stock; do
			echo "int $name(int *sum, int items) { return *sum = items; }" >$name.c
			gcc -g -ffile-prefix-map="$0"=/src -fPIC -shared -o lib$name.so $name.c
		done
		printf '#include <dlfcn.h>\nint total(int *, int);
			int main(void) { dlopen("libtax.so", RTLD_NOW); dlopen("libstock.so", RTLD_NOW); return total(0, 1042); }' >server.c
		gcc -g -o server server.c -L. -ltotal -Wl,-rpath,"$0"`, workspace)
	file, _ := stacktest.Crash(t, filepath.Join(workspace, "server"))
	return clustertest.Read(t, file), workspace
}

// lldb 21 hangs if it preloads the symbols of these libraries. The lldb of Debian 12 does not.
func TestRecentLLDBOpensACoreWithSeveralLibraries(t *testing.T) {
	lldb := os.Getenv("COREDUMP_LLDB")
	if lldb == "" {
		required.Missing(t, "the lldb of conda-forge is not installed, because hack/test-env.sh needs micromamba")
	}
	core, workspace := crashWithThreeLibraries(t)
	t.Setenv("DEBUGINFOD_URLS", "")
	t.Setenv("PATH", filepath.Dir(lldb)) // it has no gdb

	t.Run("debug", func(t *testing.T) {
		c := clustertest.New(t, Command)
		c.Dump("checkout", time.Hour, core)
		c.Exec = func(ctx context.Context, p cli.Program) error {
			ctx, cancel := context.WithTimeout(ctx, lldbTimeout)
			defer cancel()
			p.In = strings.NewReader("bt\nquit\n")
			p.Interactive = false // so that ctx ends it
			return cli.New().Exec(ctx, p)
		}
		// On Windows, the temporary directory is below the name of the user. The path of c.Dir is
		// too long for a socket.
		temporary, err := os.MkdirTemp("", `user's name\Temp`)
		required.NoError(t, err)
		defer os.RemoveAll(temporary)
		t.Setenv("TMPDIR", temporary)
		for _, flag := range []string{"--download=false", "--dir=" + c.Dir} {
			open(c, []string{"items=1042) at total.c:1", "main at server.c:3"}, flag)
		}
	})
	t.Run("launch.json", func(t *testing.T) {
		c := clustertest.New(t, download.Command)
		c.Dump("checkout", time.Hour, core)
		c.Expect(0, nil, "download", "checkout", "--with-programs", "-o", c.Dir)
		want := editor.Place{Function: "total", File: "total.c", Source: "*sum = ", Variable: "items", Value: "1042"}
		editor.Editor{Repository: "../../../..", Workspace: workspace}.Expect(t, editor.LLDB, strings.TrimSpace(c.Out.String()), want)
	})
}
