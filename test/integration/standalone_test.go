// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/ports"
)

// standalone is an API server that the example of apiserver --help has started. kube-apiserver does
// not know it.
type standalone struct {
	*cluster.Process
	dir, port string
}

// apiserverExample returns the commands below a comment in the examples of apiserver --help.
func (f *fixture) apiserverExample(t *testing.T, comment string) string {
	t.Helper()
	_, rest, found := strings.Cut(shell(t, f.bin, "", "./apiserver --help"), "# "+comment)
	if !found {
		t.Fatalf("apiserver --help has no example that begins with %q", comment)
	}
	_, rest, _ = strings.Cut(rest, "\n")
	commands, _, _ := strings.Cut(rest, "\n\n")
	return commands
}

// startStandalone runs the example with the ports of the test and additional flags.
func (f *fixture) startStandalone(t *testing.T, flags string) standalone {
	t.Helper()
	port, err := ports.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	s := standalone{dir: t.TempDir(), port: port}
	shell(t, s.dir, "", "mkdir .kube && cp "+f.cluster.Admin+" .kube/config")
	local := strings.NewReplacer("http://127.0.0.1:9000", f.store.Endpoint, "8443", s.port)
	command := "cd && exec " + local.Replace(f.apiserverExample(t, "Outside of a pod")) + " " + flags
	env := append(f.store.Env("coredump-apiserver"), "PATH="+f.bin)
	if s.Process, err = cluster.StartProcess(s.dir, "apiserver", env, "sh", "-c", command); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	// k8s.io/apiserver loads the CA of the clients in the background (ConfigMapCAController), about
	// 100 ms after /readyz succeeds. Until then, it rejects their certificates.
	for _, path := range []string{"/readyz", api} {
		err = s.WaitFor(ctx, func(ctx context.Context) error {
			_, err := f.cluster.Kubectl(ctx, f.cluster.Admin, s.get(path)...)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// get returns the arguments with which kubectl requests a path from the server.
func (s standalone) get(path string) []string {
	return []string{"get", "--raw", path, "--server=https://127.0.0.1:" + s.port,
		"--certificate-authority=" + filepath.Join(s.dir, "certs", "apiserver.crt")}
}

func TestExampleOfAPIServerRunsOutsideOfAPod(t *testing.T) {
	f := &shared
	c := core{namespace: f.namespace(t, "standalone"), pod: "cart-1", container: "app", seed: 1}
	f.dump(t, c)
	s := f.startStandalone(t, "")
	local := strings.NewReplacer("namespaces/shop", "namespaces/"+c.namespace, "8443", s.port)
	f.run(t, "apiserver --help", f.cluster.Admin, s.dir, local.Replace(f.apiserverExample(t, "Download")))
	files, _ := filepath.Glob(filepath.Join(s.dir, "app", "core-*-11"))
	if len(files) != 1 {
		t.Fatalf("the example extracts the cores %q, want one", files)
	}
	if got, err := os.ReadFile(files[0]); err != nil || !bytes.Equal(got, c.bytes()) {
		t.Errorf("the extracted file has %d bytes (%v), want the content of the core", len(got), err)
	}
}

func TestShutdownAbortsDownloadsAfterTheDrainTimeout(t *testing.T) {
	f := &shared
	c := core{namespace: f.namespace(t, "drain"), pod: "web-0", container: "app", seed: 1, size: 32 << 20}
	f.dump(t, c)
	s := f.startStandalone(t, "--shutdown-delay=0 --drain-timeout=100ms --stall-timeout=1h")
	cmd := f.cluster.Command(t.Context(), f.cluster.Admin, s.get(dumpPath(c.namespace, c.pod, "?format=tar"))...)
	download := startDownload(t, cmd)
	if err := s.Stop(); err != nil {
		t.Errorf("SIGTERM during a download: %v, want the exit code 0 after the drain timeout", err)
	}
	n, _ := io.Copy(io.Discard, download)
	if err := cmd.Wait(); err == nil {
		t.Errorf("kubectl exits with 0 after %d bytes, want an error for the aborted download", n)
	}
}
