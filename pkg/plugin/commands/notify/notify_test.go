// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
)

func serve(t *testing.T, f http.HandlerFunc) string {
	server := httptest.NewTestServer(t, f)
	server.Start()
	return server.URL
}

// The first watch fails, and a namespace and an Alertmanager never answer.
func TestFailuresDelayNoOtherAlerts(t *testing.T) {
	s := newShop(t)
	s.crash("total", 1, time.Minute)
	ctx, cancel := context.WithTimeout(t.Context(), readTimeout)
	defer cancel()
	var watches atomic.Int32
	blocked := make(chan struct{}, 2)
	block := func(http.ResponseWriter, *http.Request) {
		select {
		case blocked <- struct{}{}:
		default:
		}
		<-ctx.Done()
	}
	send := func(w http.ResponseWriter, namespace string) {
		g := s.Groups[0]
		g.SetGroupVersionKind(v1alpha1.SchemeGroupVersion.WithKind("CrashGroup"))
		g.Namespace = namespace
		clustertest.Reply(w, map[string]any{"type": "ADDED", "object": g})
		_ = http.NewResponseController(w).Flush()
	}
	api := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", clustertest.Now.Format(http.TimeFormat))
		switch {
		case strings.Contains(r.URL.Path, "/slow/"):
			block(w, r)
		case r.FormValue("watch") == "" || watches.Add(1) == 1:
			s.HTTP.Config.Handler.ServeHTTP(w, r)
		default:
			send(w, "slow")
			for range cap(blocked) {
				select {
				case <-blocked:
				case <-ctx.Done():
					return
				}
			}
			send(w, "shop")
			<-ctx.Done()
		}
	})
	working := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "New crash in shop/") {
			cancel()
		}
	})
	code := s.RunIn(ctx, "notify", "-A", "--server="+api, "--interval=10ms", "--alertmanager="+serve(t, block)+","+working)
	if code != 0 || !errors.Is(ctx.Err(), context.Canceled) {
		t.Errorf("notify exits with %d after %v, want 0 after the alert for shop:\n%s", code, ctx.Err(), &s.Err)
	}
}

func TestTooManyWorkloadsOnlyRemoveTheChange(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	s.crash("total", 1, time.Minute)
	n := s.notifier
	required.NoError(t, n.LimitResponses(100))
	s.notify()
	n.sender(serve(t, http.NotFound))(t.Context())
	metrics := httptest.NewRecorder()
	n.serveMetrics(metrics, nil)
	for _, want := range []string{"_alerts 0\n", "_failing_namespaces 1\n", "_failing_alertmanagers 1\n"} {
		if !strings.Contains(metrics.Body.String(), want) {
			t.Errorf("the metrics lack %q:\n%s", want, metrics.Body)
		}
	}
	n.readDue(t.Context(), true)
	if got := n.alerts(); len(got) != 1 || n.failingNamespaces() != 0 {
		t.Errorf("the retry has the alerts %v and %d failing namespaces, want one and none", got, n.failingNamespaces())
	}
}

func TestPostUsesTheCurrentCredentials(t *testing.T) {
	var received atomic.Int64
	var authorization atomic.Value
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v2/alerts" {
			http.Redirect(w, r, "/api/v2/alerts", http.StatusTemporaryRedirect)
			return
		}
		var alerts []alert
		_ = json.NewDecoder(r.Body).Decode(&alerts)
		received.Add(int64(len(alerts)))
		authorization.Store(r.Header.Get("Authorization"))
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	required.NoError(t, err)
	certificate := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	dir := t.TempDir()
	for _, step := range []struct {
		files      map[string]string
		path, want string // want is empty if the request must fail
	}{
		{files: map[string]string{"tls.crt": certificate, "tls.key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))}},
		{files: map[string]string{"ca.crt": certificate, "token": "t\n"}, want: "Bearer t"},
		{files: map[string]string{"token": "", "username": "u", "password": "p"}, path: "/", want: "Basic dTpw"},
		{path: "/moved"},
	} {
		for name, content := range step.files {
			required.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
		}
		authorization.Store("")
		err := post(t.Context(), server.URL+step.path, dir, make([]alert, 100))
		if got := authorization.Load(); got != step.want || (err != nil) != (step.want == "") {
			t.Errorf("post returns %v with the authorization %q, want %q", err, got, step.want)
		}
	}
	if received.Load() != 200 {
		t.Errorf("%d alerts have arrived, want 200", received.Load())
	}
}

func TestInvalidFlagsAreExplained(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Expect(2, []string{"--alertmanager is required"}, "notify")
	for flag, want := range map[string]string{
		"--alertmanager=" + strings.Replace(c.HTTP.URL, "//", "//user:password@", 1): "belongs in --credentials",

		"--alertmanager=" + c.HTTP.URL + "/#/alerts": "without ? and #",

		"--alertmanager=/alerts":        "must be a URL",
		"--label=namespace":             "none of",
		"--label=a.b,a-b":               "none of",
		"--interval=0s":                 "above 0",
		"--interval=1h":                 "at most 5m",
		"--credentials=" + c.Dir + "/x": "no such file",
	} {
		c.Expect(2, []string{want}, "notify", "--alertmanager="+c.HTTP.URL, flag)
	}
}
