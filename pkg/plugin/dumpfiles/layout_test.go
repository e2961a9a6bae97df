// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
)

// refuseLinks lets symbolic links fail until the test ends, as they do on Windows.
func refuseLinks(t *testing.T) {
	original := symlink
	t.Cleanup(func() { symlink = original })
	symlink = func(*os.Root, string, string) error { return fs.ErrPermission }
}

func TestFilesThatCannotBeLinkedAreCopied(t *testing.T) {
	refuseLinks(t)
	program := filepath.Join(t.TempDir(), "program")
	library := filepath.Join(t.TempDir(), "library")
	required.NoError(t, errors.Join(os.WriteFile(program, []byte("program"), 0o600), os.WriteFile(library, []byte("blas"), 0o600)))
	dir := filepath.Join(t.TempDir(), "files")
	required.NoError(t, layout{
		{"/app/server", program}, {"/lib/libblas.so.0", library}, {"/app/server", library}, {"/app/server/below-a-file", library},
		{"../../libcblas.so.3", library},
	}.link(dir))
	want := map[string]string{"app/server": "program", "lib/libblas.so.0": "blas", "libcblas.so.3": "blas"}
	if got := FilesIn(t, dir); !maps.Equal(got, want) {
		t.Errorf("link wrote %q, want %q", got, want)
	}
}

func TestFileThatCannotBeLinkedOrCopiedCausesAWarning(t *testing.T) {
	refuseLinks(t)
	collect := func(ctx context.Context, s *cluster.Session, _ []string) error {
		p, err := (&Downloader{Session: s}).NewProgramFiles(&v1alpha1.CoreDump{})
		if err != nil {
			return err
		}
		defer p.Close()
		p.Executable = t.TempDir() // it can be opened, but not read
		p.Collect(ctx, corefile.CrashInfo{Executable: "/app/server", Modules: []corefile.Module{{Path: "/app/server"}}})
		return nil
	}
	c := clustertest.New(t, func(a *cli.App) *cobra.Command { return &cobra.Command{Use: "collect", RunE: cluster.Run(a, collect)} })
	c.Expect(0, []string{"warning: the debugger can lack libraries", "is a directory"}, "collect")
}

func TestOnlyLinuxOnTheSameArchitectureNeedsNoMultiarch(t *testing.T) {
	d := clustertest.New(t, nil).Dump("checkout", time.Hour, nil)
	d.Status.Summary = &v1alpha1.CrashSummary{Architecture: "amd64"}
	for machine, want := range map[[2]string]bool{{"linux", "amd64"}: false, {"linux", "arm64"}: true, {"windows", "amd64"}: true} {
		if got := isForeign(d, machine[0], machine[1]); got != want {
			t.Errorf("isForeign returns %t for a dump of amd64 on %s, want %t", got, machine, want)
		}
	}
}
