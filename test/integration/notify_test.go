// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/ports"
	"example.io/coredump/test/required"
)

// awaitNotify runs notify until its metrics and its alerts contain all texts. It returns the
// metrics.
func (f *fixture) awaitNotify(t *testing.T, texts ...string) string {
	t.Helper()
	var alerts atomic.Value
	alertmanager := httptest.NewTestServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		alerts.Store(string(body))
	}))
	alertmanager.Start()
	port, err := ports.Reserve()
	required.NoError(t, err)
	address := "127.0.0.1:" + port
	p, err := cluster.StartProcess(t.TempDir(), "notify", []string{"KUBECONFIG=" + f.cluster.Admin}, filepath.Join(f.bin, "kubectl-coredump"),
		"notify", "-A", "--interval=200ms", "--alertmanager="+alertmanager.URL, "--listen="+address)
	required.NoError(t, err)
	defer p.Kill()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	var metrics []byte
	required.NoError(t, p.WaitFor(ctx, func(context.Context) error {
		response, err := http.Get("http://" + address + "/metrics")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		metrics, err = io.ReadAll(response.Body)
		for _, want := range texts {
			if got := fmt.Sprint(string(metrics), alerts.Load()); !strings.Contains(got, want) {
				return fmt.Errorf("the metrics and alerts lack %q:\n%s", want, got)
			}
		}
		return err
	}))
	return string(metrics)
}

// The server skips a namespace with a damaged history like one that is too large. The test is
// not parallel, because other tests list all namespaces.
func TestSkippedNamespaceDoesNotSilenceOthers(t *testing.T) {
	f := &shared
	broken := f.namespace(t, "broken")
	intact := f.namespace(t, "intact")
	key := history.Key{Namespace: broken, NamespaceUID: f.uid(t, broken), Number: 1}
	required.NoError(t, f.store.Put(t.Context(), key.String(), []byte("damaged")))
	t.Cleanup(func() { required.NoError(t, os.Remove(filepath.Join(f.store.Data(), key.String()))) })
	f.storeCrash(t, f.newCrash(t, intact, time.Now()))
	f.awaitNotify(t, "\ncoredump_notify_failing_namespaces 1\n", "\ncoredump_notify_watching 1\n", " crash in "+intact+"/")
}
