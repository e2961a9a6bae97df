// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/util/atomicfile"
	"example.io/coredump/test/required"
)

// clusterWithProgram returns a cluster with one dump and its program, for a user with a cache.
func clusterWithProgram(t *testing.T, cache string) *clustertest.Cluster {
	c := clustertest.New(t, func(a *cli.App) *cobra.Command {
		return &cobra.Command{Use: "collect", RunE: cluster.Run(a, printPrograms)}
	})
	c.ProgramCache = cache
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte("program")))
	c.Modules = map[string][]byte{sum: []byte("program")}
	dump := c.Dump("a", time.Hour, nil)
	dump.Spec.NamespaceUID = "uid"
	digests := contextarchive.EncodeDigests([]contextarchive.Digest{{Executable: true, SHA256: sum}})
	c.AddContext(dump, contextarchive.File{Name: contextarchive.DigestsFile, Data: digests})
	return c
}

// expectDownloads runs a command for each wanted number of downloads. All must get the program.
func expectDownloads(c *clustertest.Cluster, when string, wanted ...int32) {
	c.Helper()
	var downloads atomic.Int32
	c.Locked(func() {
		c.Serve = func(_ http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Has("module") {
				downloads.Add(1)
			}
			return false
		}
	})
	for i, want := range wanted {
		c.Expect(0, []string{"a: program\n"}, "collect")
		if got := downloads.Swap(0); got != want {
			c.Errorf("%s: command %d downloads %d programs, want %d", when, i+1, got, want)
		}
	}
}

func TestSecondCommandDownloadsNoProgram(t *testing.T) {
	cache := t.TempDir()
	required.NoError(t, os.Chmod(cache, 0o755))
	c := clusterWithProgram(t, cache)
	expectDownloads(c, "empty cache", 1, 0)
	if info, err := os.Stat(cache); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the cache is %+v, %v; want the mode 0700", info, err)
	}
	files, _ := filepath.Glob(filepath.Join(cache, "*", "*"))
	if len(files) != 1 {
		t.Fatalf("the cache has %q, want only the program", files)
	}
	required.NoError(t, os.WriteFile(files[0], []byte("damaged"), 0o600))
	expectDownloads(c, "damaged file", 1, 0)
	required.NoError(t, os.Chtimes(files[0], time.Time{}, time.Now().AddDate(0, 0, -8)))
	expectDownloads(c, "expired file", 1, 0)
	expectDownloads(clusterWithProgram(t, cache), "other server", 1, 0)
	c.Locked(func() { c.Dumps[0].Spec.ImageID = "sha256:unstripped" })
	expectDownloads(c, "other image", 1, 0)
	c.Locked(func() { c.Dumps[0].Spec.NamespaceUID = "../other" })
	expectDownloads(c, "other namespace", 1, 0)
	c.Locked(func() { c.Dumps[0].Spec.NamespaceUID = "" })
	expectDownloads(c, "no UID", 1, 1)
	expectDownloads(clusterWithProgram(t, filepath.Join(files[0], "cache")), "home that is not writable", 1, 1)
}

func TestUserWithoutAHomeHasNoCache(t *testing.T) {
	t.Setenv("HOME", "")
	t.Setenv("XDG_CACHE_HOME", "")
	expectDownloads(clusterWithProgram(t, cli.New().ProgramCache), "no home", 1, 1)
}

func TestCommandTrimsTheCache(t *testing.T) {
	cache := t.TempDir()
	entry := func(i int, name string) string { return filepath.Join(cache, fmt.Sprintf("%064d", i), name) }
	files := []struct {
		path string
		size int64
		days int
		kept bool
	}{
		{entry(1, "new"), 1 << 30, 1, true},
		{entry(2, "too much"), 1 << 30, 2, false}, // together with the program
		{entry(3, "small"), 1, 6, true},
		{entry(4, "expired"), 1, 8, false},
		{entry(5, atomicfile.Prefix), 1, 8, false},
		{filepath.Join(cache, "photos", "other data"), 1, 8, true},
	}
	for _, f := range files {
		required.NoError(t, os.Mkdir(filepath.Dir(f.path), 0o700))
		required.NoError(t, os.WriteFile(f.path, nil, 0o600))
		required.NoError(t, os.Truncate(f.path, f.size))
		required.NoError(t, os.Chtimes(f.path, time.Time{}, time.Now().AddDate(0, 0, -f.days)))
	}
	expectDownloads(clusterWithProgram(t, cache), "full cache", 1, 0)
	for _, f := range files {
		if _, err := os.Stat(filepath.Dir(f.path)); (err == nil) != f.kept {
			t.Errorf("the directory of %s: %v; want that it is kept: %t", f.path, err, f.kept)
		}
	}
}

func TestConcurrentCommandsKeepTheirFilesWithoutTheCache(t *testing.T) {
	cache := t.TempDir()
	key := cacheKey{namespaceUID: "uid", buildID: "00ff"}
	var commands sync.WaitGroup
	var paths []string
	for range 8 {
		path := filepath.Join(t.TempDir(), "server")
		paths = append(paths, path)
		required.NoError(t, os.WriteFile(path+".downloaded", []byte("program"), 0o600))
		commands.Go(func() {
			c := programCache{dir: cache}
			c.put(key, path+".downloaded")
			_, _ = c.get(key, path)
			c.trim()
		})
	}
	commands.Wait()
	required.NoError(t, os.RemoveAll(cache))
	for _, path := range paths {
		if got, err := os.ReadFile(path); string(got) != "program" {
			t.Errorf("the file of a command has %q, %v; want the program", got, err)
		}
	}
}

func TestCopiesOfOneCommandHaveALimit(t *testing.T) {
	c := programCache{dir: t.TempDir()}
	key := cacheKey{namespaceUID: "uid", buildID: "00ff"}
	path := filepath.Join(t.TempDir(), "server")
	required.NoError(t, os.WriteFile(path, []byte("program"), 0o600))
	c.put(key, path)
	c.restored.Store(maxCacheBytes - 10)
	for i, want := range []bool{true, false} {
		if got, err := c.get(key, fmt.Sprint(path, i)); got != want || err != nil {
			t.Errorf("call %d of get = %t, %v; want %t", i+1, got, err, want)
		}
	}
}
