// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// largeCore is the size of a core that is larger than all buffers between the store and kubectl. It
// is incompressible.
const largeCore = 64 << 20

// startDownload starts a command that downloads a dump, and returns its output after the first
// bytes have arrived. The rest remains in the store until the caller reads it.
func startDownload(t *testing.T, cmd *exec.Cmd) io.Reader {
	t.Helper()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	begin := make([]byte, 64<<10)
	if _, err := io.ReadFull(out, begin); err != nil {
		t.Fatalf("the first bytes of %v: %v", cmd.Args, err)
	}
	return io.MultiReader(bytes.NewReader(begin), out)
}

func TestFailuresOfTheStoreInterruptDownloads(t *testing.T) {
	t.Parallel()
	f := newFixture(t, cluster.Options{}, "--stall-timeout=3s")
	ns := f.namespace(t, "breaks")
	config := f.user(t, "alice", ns, "coredump-downloader")
	alice := f.curl(t, "alice")
	c := core{namespace: ns, pod: "web-0", container: "app", seed: 1, size: largeCore}
	d := f.dump(t, c)

	t.Run("the store is killed", func(t *testing.T) {
		for _, query := range []string{"?format=tar.gz", "?format=tar.zst", "?format=tar"} {
			cmd := f.cluster.Command(t.Context(), config, "get", "--raw", dumpPath(ns, "web-0", query))
			out := startDownload(t, cmd)
			f.store.Kill()
			n, _ := io.Copy(io.Discard, out)
			if err := cmd.Wait(); err == nil {
				t.Errorf("%s: kubectl exited 0 after %d bytes, although the store was killed", query, n)
			}
			if err := f.store.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	})
	t.Run("the store hangs, and the download resumes later", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "core.zst")
		cmd := alice.command(t.Context(), coreDumpPath(ns, d.Name, "core.zst"), "-o", file, "--limit-rate", "4M")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
		defer cancel()
		if err := cluster.Poll(ctx, func(context.Context) error {
			if info, err := os.Stat(file); err != nil || info.Size() < 1<<20 {
				return os.ErrNotExist
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		if err := f.store.Signal(syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); err == nil {
			t.Error("curl exited 0 although the store hung")
		}
		if err := f.store.Signal(syscall.SIGCONT); err != nil {
			t.Fatal(err)
		}
		alice.must(t, coreDumpPath(ns, d.Name, "core.zst"), "-C", "-", "-o", file)
		if sum := shell(t, "", "", "zstd -dc "+file+" | sha256sum"); !strings.HasPrefix(sum, c.sum()) {
			t.Errorf("SHA-256 %s, want %s", sum, c.sum())
		}
	})
	t.Run("the stored object is truncated", func(t *testing.T) {
		shell(t, f.store.Data(), "", "truncate -s -1000 "+ns+"/web-0/app/*.core.zst")
		if _, err := f.kubectl(t, config, "get", "--raw", dumpPath(ns, "web-0", "")); err == nil {
			t.Error("kubectl exited 0 with a truncated object")
		}
	})
}

// The plugin comes first, because its test counts all bytes that the server has sent.
func TestDownloadsLongerThanTheRequestTimeout(t *testing.T) {
	t.Parallel()
	f := newFixture(t, cluster.Options{RequestTimeout: 3 * time.Second})
	t.Run("the plugin resumes after kills and restarts", f.testPluginResumes)
	var err error
	f.handler, err = f.system.StartNodeHandler(t.Context(), f.handler.Dir, "--settle=1s") // that test has stopped it
	required.NoError(t, err)
	t.Run("other clients", f.testSlowClients)
}

// kube-apiserver ends all requests after its timeout, except those for proxy.
func (f *fixture) testSlowClients(t *testing.T) {
	requestTimeout := f.cluster.RequestTimeout
	ns := f.namespace(t, "wall")
	config := f.user(t, "alice", ns, "coredump-downloader")
	alice := f.curl(t, "alice")
	c := core{namespace: ns, pod: "web-0", container: "app", seed: 1, size: largeCore}
	d := f.dump(t, c)

	t.Run("curl resumes a dump after each timeout", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "dump")
		cut := 0
		for ; ; cut++ {
			before := int64(0)
			if cut > 0 {
				before = length(t, file)
			}
			out, err := alice.run(t, coreDumpPath(ns, d.Name, "tar.zst"), "-C", "-", "-o", file, "--limit-rate", "8M")
			if err == nil {
				break
			}
			if length(t, file) <= before {
				t.Fatalf("curl does not get beyond %d bytes: %v\n%s", before, err, out)
			}
		}
		if cut == 0 {
			t.Error("the download was never interrupted, so the test has no result")
		}
		if sum := shell(t, "", "", "tar --zstd -xOf "+file+" --wildcards 'app/core-*-11' | sha256sum"); !strings.HasPrefix(sum, c.sum()) {
			t.Errorf("SHA-256 %s, want %s", sum, c.sum())
		}
	})
	// downloadSlowly pauses for longer than the timeout, and returns the SHA-256 of the core.
	downloadSlowly := func(t *testing.T, path string) (sum string, err error) {
		cmd := f.cluster.Command(t.Context(), config, "get", "--raw", path)
		out := startDownload(t, cmd)
		// Not a synchronization: the client is slower than the timeout of kube-apiserver.
		<-time.After(requestTimeout + requestTimeout/2)
		h := sha256.New()
		_, _ = io.Copy(h, out)
		return hex.EncodeToString(h.Sum(nil)), cmd.Wait()
	}
	t.Run("dump is aborted with an error", func(t *testing.T) {
		if _, err := downloadSlowly(t, coreDumpPath(ns, d.Name, "core")); err == nil {
			t.Error("kubectl exited 0, want an error")
		}
	})
	t.Run("proxy is complete", func(t *testing.T) {
		sum, err := downloadSlowly(t, strings.Replace(coreDumpPath(ns, d.Name, "core"), "/dump?", "/proxy?", 1))
		if err != nil || sum != c.sum() {
			t.Errorf("%v, SHA-256 %s, want %s", err, sum, c.sum())
		}
	})
}
