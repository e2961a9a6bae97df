// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bytes"
	"context"
	"debug/elf"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// TestKilledDownloadLeavesAPart kills the plugin while its connection hangs. test/released records
// the files for a new release, and resumes these downloads.
func TestKilledDownloadLeavesAPart(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "partial")
	c := core{namespace: ns, pod: "web-0", container: "app", content: repetitiveCore()}
	d := f.dump(t, c)
	object := f.admin(t, "get", "--raw", coreDumpPath(ns, d.Name, "core.zst"))
	data := t.TempDir()
	for name, content := range map[string]string{
		"core.zst": object, "dump.json": f.admin(t, "get", "coredump", d.Name, "-n", ns, "-o", "json"),
	} {
		required.NoError(t, os.WriteFile(filepath.Join(data, name), []byte(content), 0o600))
	}

	for name, whole := range map[string][]byte{"plain": c.content, "compressed": []byte(object)} {
		dir := filepath.Join(data, name)
		f.killDownload(t, dir, int64(len(whole)/3), d.Name, "-n", ns, fmt.Sprint("--keep-compressed=", name != "plain"))
		if part := shell(t, dir, "", "cat *.part"); len(part) >= len(whole) || !bytes.HasPrefix(whole, []byte(part)) {
			t.Errorf("%s: the part has %d bytes, want the beginning of the file's %d bytes", name, len(part), len(whole))
		}
	}
	released.RecordFile(t, data, "download.tar.gz")
}

// repetitiveCore returns a core that needs more than one request, but little space in a recording.
// Its memory and its compressed frames both repeat within the 32 KiB that gzip compares.
func repetitiveCore() []byte {
	block := make([]byte, 16<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(block)
	frame := bytes.Repeat(block, 64)
	var memory []byte
	for i := range 24 {
		frame[len(frame)/2] = byte(i)
		memory = append(memory, frame...)
	}
	return corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{{TID: 7}},
		Mappings: []corefiletest.Mapping{{Start: 0x10000, Size: uint64(len(memory)), Bytes: memory}},
	})
}

// killDownload starts a download to dir, and kills it when its part has at least size bytes.
func (f *fixture) killDownload(t *testing.T, dir string, size int64, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	args = append([]string{"download", "--server=" + f.hangingProxy(t), "--parallel=1", "-o", dir}, args...)
	cmd := f.pluginCommand(ctx, f.cluster.Admin, "", args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	required.NoError(t, cmd.Start())
	err := cluster.Poll(ctx, func(context.Context) error {
		if n := arrived(dir); n < size {
			return fmt.Errorf("the part has %d bytes, want at least %d", n, size)
		}
		return nil
	})
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	if err != nil {
		t.Fatalf("the download has not begun: %v\n%s", err, &stderr)
	}
}

// hangingProxy returns the URL of a proxy for kube-apiserver with the administrator's identity. It
// answers no request after the one for the first piece of a download.
func (f *fixture) hangingProxy(t *testing.T) string {
	t.Helper()
	config, err := f.cluster.Config(f.cluster.Admin)
	required.NoError(t, err)
	server, err := url.Parse(config.Host)
	required.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(server)
	proxy.Transport, err = rest.TransportFor(config)
	required.NoError(t, err)
	var hangs atomic.Bool
	s := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hangs.Load() {
			<-r.Context().Done()
			return
		}
		last, fromStart := strings.CutPrefix(r.Header.Get("Range"), "bytes=0-")
		hangs.Store(fromStart && last != "0") // a single byte is the probe
		proxy.ServeHTTP(w, r)
	}))
	s.Start()
	return s.URL
}
