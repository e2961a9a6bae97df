// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

// smallDisk returns a directory with space for only one page.
func smallDisk(t *testing.T) string {
	t.Helper()
	required.Root(t, "mounting a small file system requires root")
	dir := t.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", 0, "nr_blocks=1"); err != nil {
		required.Missing(t, "mounting is not allowed here: "+err.Error())
	}
	t.Cleanup(func() { required.NoError(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}

// expectOldPrograms repeats the download of a core while a variable names a disk that is too small.
// It checks that the download fails, and keeps the files of the core.
func expectOldPrograms(t *testing.T, c *clustertest.Cluster, core, variable, disk string) {
	t.Helper()
	want := dumpfiles.FilesIn(t, core+".files")
	before := os.Getenv(variable)
	t.Setenv(variable, disk)
	c.Expect(7, []string{"no space left", disk}, "download", "checkout", "--with-programs", "-o", c.Dir)
	t.Setenv(variable, before)
	if !maps.Equal(dumpfiles.FilesIn(t, core+".files"), want) {
		t.Errorf("download changed %s.files, want the files of the first run", core)
	}
}

func TestFullTemporaryDirectoryKeepsThePrograms(t *testing.T) {
	large := mapped{path: "/lib/libshop.so", stored: strings.Repeat("library", 100_000)}
	t.Run("from the store", func(t *testing.T) {
		c := newCluster(t)
		dumpOf(c, time.Hour, server, large)
		expectOldPrograms(t, c, withPrograms(c, nil), "TMPDIR", smallDisk(t))
	})
	t.Run("only in the cache", func(t *testing.T) {
		c := newCluster(t)
		c.ProgramCache = t.TempDir()
		dumpOf(c, time.Hour, server, large)
		core := withPrograms(c, nil)
		clear(c.Modules)
		expectOldPrograms(t, c, core, "TMPDIR", smallDisk(t))
		if got := dumpfiles.FilesIn(t, withPrograms(c, nil)+".files")["sysroot"+large.path]; got != large.stored {
			t.Errorf("with enough space, the library has %d bytes, want the %d of the cache", len(got), len(large.stored))
		}
	})
	t.Run("an empty library", func(t *testing.T) {
		c := newCluster(t)
		dumpOf(c, time.Hour, server, mapped{path: "/lib/libgone.so"})
		expectOldPrograms(t, c, withPrograms(c, nil), "TMPDIR", smallDisk(t))
	})
}

func TestFullCacheOfDebuginfodKeepsThePrograms(t *testing.T) {
	for _, kind := range []string{"executable", "debuginfo"} {
		t.Run(kind, func(t *testing.T) {
			disk := smallDisk(t)
			_, library, core := stacktest.CrashInLibrary(t)
			c := newCluster(t)
			c.Dump("checkout", time.Hour, clustertest.Read(t, core))
			served := t.TempDir()
			dir := filepath.Join(served, "buildid", dumpfiles.BuildID(library))
			required.NoError(t, os.MkdirAll(dir, 0o700))
			stacktest.Run(t, "cp", library, filepath.Join(dir, kind))
			if kind == "executable" {
				required.NoError(t, os.Remove(library))
			} else {
				stacktest.Run(t, "strip", library)
			}
			t.Setenv("DEBUGINFOD_URLS", "file://"+served)
			expectOldPrograms(t, c, withPrograms(c, nil), "DEBUGINFOD_CACHE_PATH", disk)
		})
	}
}
