// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package chat runs a real Alertmanager with the documented configuration, and a mock of Slack.
package chat

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.io/coredump/test/ports"
	"example.io/coredump/test/required"
)

// timeout limits each wait.
const timeout = 3 * time.Minute

// Chat is a mock of Slack behind Alertmanager. It is safe for concurrent use.
type Chat struct {
	// Alertmanager is the address of a proxy that records the requests. The first element of a path
	// names the sender.
	Alertmanager string

	mu       sync.Mutex
	messages []string // "CHANNEL TITLE\nTEXT"
	// posted contains the requests that Alertmanager has answered, by their sender.
	posted map[string][]string
}

// Start runs Alertmanager until the end of the test. example is the file alertmanager.yaml, and
// replacements are pairs of a text in it and its substitute.
func Start(t *testing.T, example string, replacements ...string) *Chat {
	t.Helper()
	program := required.Alertmanager(t)
	c := &Chat{posted: map[string][]string{}}
	slack := httptest.NewTestServer(t, http.HandlerFunc(c.receive))
	slack.Start()
	text, err := os.ReadFile(example)
	required.NoError(t, err)
	config := strings.NewReplacer(append(replacements, "https://slack.example.com", slack.URL)...).Replace(string(text))
	work := t.TempDir()
	required.NoError(t, os.WriteFile(work+"/config.yaml", []byte(config), 0o600))
	address := run(t, program, work)
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme = "http"
		r.Out.URL.Host = address
	}}
	// Alertmanager ends before the senders do.
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		sender, path, _ := strings.Cut(r.URL.Path[1:], "/")
		r.URL.Path = "/" + path
		forward.ServeHTTP(w, r)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.posted[sender] = append(c.posted[sender], string(body))
	}))
	proxy.Start()
	c.Alertmanager = proxy.URL
	return c
}

// run starts Alertmanager with the configuration in a directory, and returns its address when it is
// ready.
func run(t *testing.T, program, work string) string {
	port, err := ports.Reserve()
	required.NoError(t, err)
	address := "127.0.0.1:" + port
	cmd := exec.CommandContext(t.Context(), program, "--config.file="+work+"/config.yaml", "--storage.path="+work,
		"--cluster.listen-address=", "--web.listen-address="+address, "--web.external-url=http://"+address)
	var log strings.Builder
	cmd.Stderr = &log
	required.NoError(t, cmd.Start())
	t.Cleanup(func() {
		if _ = cmd.Wait(); t.Failed() { // the context has ended it
			t.Log(log.String())
		}
	})
	ready := await(t, func() bool {
		response, err := http.Get("http://" + address + "/-/ready")
		return err == nil && response.Body.Close() == nil
	})
	if !ready {
		t.Fatal("Alertmanager does not answer, want it to be ready")
	}
	return address
}

// await reports whether a condition has become true in time.
func await(t *testing.T, condition func() bool) bool {
	done := func(context.Context) (bool, error) { return condition(), nil }
	return wait.PollUntilContextTimeout(t.Context(), 50*time.Millisecond, timeout, true, done) == nil
}

func (c *Chat) receive(w http.ResponseWriter, r *http.Request) {
	var m struct {
		Channel     string
		Attachments [1]struct{ Title, Text string }
	}
	_ = json.NewDecoder(r.Body).Decode(&m) // the test rejects an empty message
	c.mu.Lock()
	defer c.mu.Unlock()
	c.messages = append(c.messages, m.Channel+" "+m.Attachments[0].Title+"\n"+m.Attachments[0].Text)
	fmt.Fprint(w, "ok")
}

// With returns the messages that contain a text, the oldest first.
func (c *Chat) With(text string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.messages), func(m string) bool { return !strings.Contains(m, text) })
}

// Await returns the first message that contains a text, when there is one.
func (c *Chat) Await(t *testing.T, text string) string {
	t.Helper()
	if !await(t, func() bool { return len(c.With(text)) > 0 }) {
		t.Fatalf("the messages are %q, want one with %q", c.With(""), text)
	}
	return c.With(text)[0]
}

// AwaitMessages waits until there are at least n messages.
func (c *Chat) AwaitMessages(t *testing.T, n int) {
	t.Helper()
	if !await(t, func() bool { return len(c.With("")) >= n }) {
		t.Fatalf("the messages are %q, want %d", c.With(""), n)
	}
}

// Senders returns the number of senders that have sent a text to Alertmanager.
func (c *Chat) Senders(text string) (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, requests := range c.posted {
		if slices.ContainsFunc(requests, func(body string) bool { return strings.Contains(body, text) }) {
			n++
		}
	}
	return n
}

// AwaitSenders waits until Senders returns at least a number.
func (c *Chat) AwaitSenders(t *testing.T, text string, want int) {
	t.Helper()
	if !await(t, func() bool { return c.Senders(text) >= want }) {
		t.Fatalf("%d pods of notify have sent %q, want %d", c.Senders(text), text, want)
	}
}
