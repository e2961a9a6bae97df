// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// relay passes the connections of the node handler to kube-apiserver, and can delay or end them.
type relay struct {
	delay atomic.Int64 // of each response, in nanoseconds

	mu    sync.Mutex
	down  bool
	conns []net.Conn
}

// deployBehindRelay deploys a node handler that reaches kube-apiserver through a relay, until
// the end of the test.
func (f *fixture) deployBehindRelay(t *testing.T, m mode) *relay {
	t.Helper()
	listener, err := net.Listen("tcp", cluster.NodeAddress+":0")
	required.NoError(t, err)
	r := &relay{}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go r.serve(conn, strings.TrimPrefix(f.cluster.Server, "https://"))
		}
	}()
	const account = "/var/run/secrets/kubernetes.io/serviceaccount"
	config := filepath.Join(watched, ".spool", "kubeconfig")
	required.NoError(t, os.MkdirAll(filepath.Dir(config), 0o700))
	required.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://%s", tls-server-name: kubernetes, certificate-authority: %s/ca.crt}}]
users: [{name: u, user: {tokenFile: %[2]s/token}}]
`, listener.Addr(), account), 0o600))
	t.Cleanup(func() {
		err := f.deployment.Apply(context.WithoutCancel(t.Context()), pipe.overlay())
		required.NoError(t, errors.Join(err, listener.Close(), os.Remove(config)))
	})
	f.deploy(t, m.with("--kubeconfig="+config))
	return r
}

func (r *relay) serve(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	if !r.add(client) {
		return
	}
	go func() {
		_, _ = io.Copy(server, client)
		server.Close()
	}()
	for buffer := make([]byte, 1<<20); err == nil; {
		var n int
		if n, err = server.Read(buffer); err == nil {
			time.Sleep(time.Duration(r.delay.Load()))
			_, err = client.Write(buffer[:n])
		}
	}
}

// add reports whether a connection is accepted.
func (r *relay) add(c net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns = append(r.conns, c)
	return !r.down
}

// setDown ends all connections, and sets whether new ones end too.
func (r *relay) setDown(down bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.down = down
	for _, c := range r.conns {
		c.Close()
	}
	r.conns = nil
}
