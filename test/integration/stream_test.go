// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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
	const readAhead = 24 << 20 // of apiserver, if the store is slow
	c := core{namespace: ns, pod: "web-0", container: "app", seed: 1, size: largeCore + readAhead}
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
		// More than the seek table, which the server has cached.
		shell(t, f.store.Data(), "", "truncate -s -100000 "+ns+"/web-0/app/*.core.zst")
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
	// downloadSlowly pauses for longer than the timeout. It returns both outputs of kubectl.
	downloadSlowly := func(t *testing.T, config, path string) (archive, messages string, err error) {
		var stdout, stderr strings.Builder
		cmd := f.cluster.Command(t.Context(), config, "get", "--raw", path)
		cmd.Stderr = &stderr
		out := startDownload(t, cmd)
		// Not a synchronization: the client is slower than the timeout of kube-apiserver.
		<-time.After(requestTimeout + requestTimeout/2)
		_, _ = io.Copy(&stdout, out)
		err = cmd.Wait()
		return stdout.String(), stderr.String(), err
	}
	path := dumpPath(ns, "web-0", "")
	t.Run("dump warns, and is aborted with an error", func(t *testing.T) {
		_, messages, err := downloadSlowly(t, config, path)
		if err == nil {
			t.Error("kubectl exited 0, want an error")
		}
		contains(t, messages, "Warning: this download is large", "replace /dump in the URL with /proxy",
			"get coredumpendpoints/proxy", "format=tar.zst")
	})
	t.Run("proxy is complete, as the warning advises", func(t *testing.T) {
		const resource = "coredumpendpoints.coredump.example.io"
		f.admin(t, "create", "clusterrole", "advised", "--verb=get", "--resource="+resource+"/dump,"+resource+"/proxy")
		bob := f.user(t, "bob", ns, "advised")
		archive, messages, err := downloadSlowly(t, bob, strings.Replace(path, "/dump", "/proxy?format=tar.zst", 1))
		if err != nil || messages != "" {
			t.Fatalf("kubectl returned %v and printed %q, want no error and no warning", err, messages)
		}
		if got := values(untar(t, archive, "--zstd")); !slices.Equal(got, []string{c.sum()}) {
			t.Errorf("the cores have the SHA-256 %v, want %s", got, c.sum())
		}
	})
}
