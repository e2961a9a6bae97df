// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// chat is a mock of Slack behind a real Alertmanager with the documented configuration.
type chat struct {
	mu       sync.Mutex
	messages []string // "CHANNEL TITLE\nTEXT"
	// posted contains the requests that Alertmanager has answered, by the pod that sent them.
	posted map[string][]string
	// alertmanager is the address of a proxy that records these requests.
	alertmanager string
}

// startChat routes the alerts of the namespace like those of "shop" in the example.
func (f *fixture) startChat(t *testing.T, ns string) *chat {
	c := &chat{posted: map[string][]string{}}
	slack := httptest.NewServer(http.HandlerFunc(c.receive))
	t.Cleanup(slack.Close)
	example, err := os.ReadFile(filepath.Join(f.repo, "artifacts/examples/alertmanager.yaml"))
	required.NoError(t, err)
	config := strings.NewReplacer("https://slack.example.com", slack.URL, `"shop"`, `"`+ns+`"`).Replace(string(example))
	work := t.TempDir()
	required.NoError(t, os.WriteFile(work+"/config.yaml", []byte(config), 0o600))
	const address = "127.0.0.1:9093" // the suite has its own network
	program, err := filepath.Abs(required.Alertmanager(t))
	required.NoError(t, err)
	p, err := cluster.StartProcess(dir, "alertmanager", nil, program, "--config.file="+work+"/config.yaml", "--storage.path="+work,
		"--cluster.listen-address=", "--web.listen-address="+address, "--web.external-url=http://"+address)
	required.NoError(t, err)
	t.Cleanup(func() {
		if p.Kill(); t.Failed() {
			t.Log(p.Tail())
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	required.NoError(t, p.WaitFor(ctx, func(context.Context) error {
		response, err := http.Get("http://" + address + "/-/ready")
		if err != nil {
			return err
		}
		return response.Body.Close()
	}))
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme = "http"
		r.Out.URL.Host = address
	}}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		sender, path, _ := strings.Cut(r.URL.Path[1:], "/")
		r.URL.Path = "/" + path
		forward.ServeHTTP(w, r)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.posted[sender] = append(c.posted[sender], string(body))
	}))
	t.Cleanup(proxy.Close)
	c.alertmanager = proxy.URL
	return c
}

func (c *chat) receive(w http.ResponseWriter, r *http.Request) {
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

// with returns the messages that contain a text.
func (c *chat) with(text string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.messages), func(m string) bool { return !strings.Contains(m, text) })
}

func (c *chat) await(t *testing.T, text string) string {
	t.Helper()
	await(t, func(context.Context) error {
		if len(c.with(text)) == 0 {
			return fmt.Errorf("no message contains %q: %q", text, c.with(""))
		}
		return nil
	})
	return c.with(text)[0]
}

// senders returns the number of pods that have sent a text to Alertmanager.
func (c *chat) senders(text string) (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, requests := range c.posted {
		if slices.ContainsFunc(requests, func(body string) bool { return strings.Contains(body, text) }) {
			n++
		}
	}
	return n
}

func (c *chat) awaitSenders(t *testing.T, text string, want int) {
	t.Helper()
	await(t, func(context.Context) error {
		if got := c.senders(text); got < want {
			return fmt.Errorf("%d pods of notify have sent %q, want %d", got, text, want)
		}
		return nil
	})
}

// notifyOverlay runs two replicas in the network of the node, where Alertmanager listens. The path
// of the URL names the pod.
const notifyOverlay = `components: [../artifacts/components/notify]
patches:
- target: {kind: Deployment, name: coredump-notify}
  patch: |
    - {op: replace, path: /spec/replicas, value: 2}
    - {op: add, path: /spec/template/spec/hostNetwork, value: true}
    - {op: remove, path: /spec/template/spec/containers/0/ports}
    - {op: remove, path: /spec/template/spec/containers/0/livenessProbe}
    - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}}
    - {op: replace, path: /spec/template/spec/containers/0/args/1, value: "--alertmanager=%s/$(POD)"}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --label=team}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --listen=}
    - {op: add, path: /spec/template/spec/containers/0/args/-, value: --interval=500ms}
`

const notifyPods = "--selector=app.kubernetes.io/name=coredump-notify"

// deployNotify applies the component notify for the duration of the test.
func (f *fixture) deployNotify(t *testing.T, c *chat) {
	overlay := filepath.Join(f.deployment.Dir, "notify")
	required.NoError(t, os.MkdirAll(overlay, 0o700))
	required.NoError(t, os.WriteFile(overlay+"/kustomization.yaml", fmt.Appendf(nil, notifyOverlay, c.alertmanager), 0o600))
	f.admin(t, "apply", "-k", overlay)
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := f.cluster.Kubectl(context.Background(), f.cluster.Admin, "logs", "-n", cluster.SystemNamespace, notifyPods)
			t.Logf("%s", log)
		}
		_, _ = f.cluster.Kubectl(context.Background(), f.cluster.Admin, "delete", "-k", overlay)
	})
}
