// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storagetest

import (
	"bytes"
	"crypto/tls"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"

	"example.io/coredump/test/ports"
	"example.io/coredump/test/required"
)

const (
	pause  = syscall.SIGSTOP
	resume = syscall.SIGCONT
)

// insecure is sufficient to check whether the server responds.
var insecure = &tls.Config{InsecureSkipVerify: true}

// Server is a running store. It stops at the end of the test.
type Server struct {
	// Endpoint is the URL, such as http://127.0.0.1:43210. It does not change when the server
	// restarts.
	Endpoint string

	t       testing.TB
	command func(addr string) *exec.Cmd
	cmd     *exec.Cmd
	exited  chan struct{}
	stderr  bytes.Buffer
}

// program returns the path in the environment variable env. If it is not set, it skips the test;
// see required.Missing. The message contains the name of the tool in hack/build-tools.sh, and the
// path of the program in its directory.
func program(t testing.TB, env, tool, path string) string {
	t.Helper()
	file := os.Getenv(env)
	if file == "" {
		required.Missing(t, "there is no "+tool+" to test against; "+
			"run with "+env+`="$(hack/build-tools.sh `+tool+`)/`+path+`"`)
	}
	return file
}

// startServer starts a server on a free port. command returns its command for an address.
func startServer(t testing.TB, scheme string, command func(addr string) *exec.Cmd) *Server {
	t.Helper()
	port, err := ports.Reserve()
	required.NoError(t, err)
	addr := "127.0.0.1:" + port
	s := &Server{Endpoint: scheme + "://" + addr, t: t, command: command}
	if !s.start(addr) {
		t.Fatalf("the server did not start: %s", s.stderr.String())
	}
	t.Cleanup(s.Stop)
	return s
}

// Stop kills the server, like a power failure, and waits until it has exited. Its files remain.
func (s *Server) Stop() {
	if s.cmd == nil {
		return
	}
	_ = s.cmd.Process.Kill()
	<-s.exited
	s.cmd = nil
}

// Pause stops the process of the server without closing its connections, like a store that hangs.
// Resume continues it.
func (s *Server) Pause() { s.signal(pause) }

// Resume ends a Pause.
func (s *Server) Resume() { s.signal(resume) }

func (s *Server) signal(sig os.Signal) {
	s.t.Helper()
	if err := s.cmd.Process.Signal(sig); err != nil {
		_ = s.cmd.Process.Kill()
		<-s.exited
		s.t.Fatalf("send %v to the server: %v; it has ended with %v:\n%s", sig, err, s.cmd.ProcessState, &s.stderr)
	}
}

// Start restarts the server with the same address and files, and waits until it responds.
func (s *Server) Start() {
	s.t.Helper()
	u, err := url.Parse(s.Endpoint)
	if err != nil {
		s.t.Fatal(err)
	}
	if !s.start(u.Host) {
		s.t.Fatalf("the server did not restart: %s", s.stderr.String())
	}
}

// start starts the server and reports whether it responds.
func (s *Server) start(addr string) bool {
	s.t.Helper()
	cmd := s.command(addr)
	cmd.SysProcAttr = dieWithParent
	s.stderr.Reset()
	cmd.Stderr = &s.stderr
	started := make(chan error)
	exited := make(chan struct{})
	go func() {
		// dieWithParent also applies when the thread that started the server ends. The lock keeps
		// other goroutines from taking this thread and ending it.
		runtime.LockOSThread()
		defer close(exited)
		started <- cmd.Start()
		_ = cmd.Wait()
	}()
	if err := <-started; err != nil {
		s.t.Fatal(err)
	}
	client := http.Client{Timeout: time.Second,
		Transport: &http.Transport{TLSClientConfig: insecure, DisableKeepAlives: true}}
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); {
		if resp, err := client.Get(s.Endpoint); err == nil {
			resp.Body.Close()
			if resp.StatusCode != http.StatusServiceUnavailable { // of MinIO while it starts
				s.cmd = cmd
				s.exited = exited
				return true
			}
		}
		select {
		case <-exited:
			return false
		case <-time.After(20 * time.Millisecond):
		}
	}
	_ = cmd.Process.Kill()
	<-exited
	return false
}
