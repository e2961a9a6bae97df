// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debuginfod

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// lines receives the messages of a Finder.
type lines chan string

func (l lines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

// hangingServer returns the URL of a server that only answers for the build ID 0404, and a channel
// with the paths of its other requests.
func hangingServer(t *testing.T) (address string, hanging chan string) {
	hanging = make(chan string, 10)
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/0404/") {
			http.NotFound(w, r)
			return
		}
		hanging <- r.URL.Path
		<-r.Context().Done()
	}))
	server.Start()
	t.Setenv("DEBUGINFOD_URLS", strings.Replace(server.URL, "//", "//alice:SECRET@", 1))
	t.Setenv("DEBUGINFOD_CACHE_PATH", t.TempDir())
	t.Setenv("DEBUGINFOD_TIMEOUT", "")
	return strings.Replace(server.URL, "//", "//xxxxx@", 1), hanging
}

func TestImpatientFinderSkipsASilentServerWithOneLine(t *testing.T) {
	address, _ := hangingServer(t)
	messages := make(lines, 10)
	f := FromEnvironment(&Waits{}, messages)
	f.Impatient = true
	f.patience = time.Millisecond
	for _, id := range []string{"abcd", "1234"} {
		if _, _, err := f.Find(t.Context(), id); !errors.Is(err, errNoAnswer) || strings.Contains(err.Error(), "http") {
			t.Errorf("Find returns %v, want errNoAnswer without the server", err)
		}
	}
	line := <-messages
	if len(messages) > 0 || !strings.Contains(line, address) || !strings.Contains(line, "add --symbols") {
		t.Errorf("the Finder prints %q and %d more lines, want only one with the server and advice", line, len(messages))
	}
}

func TestOtherWaitsAreAnnouncedAndContinue(t *testing.T) {
	for _, reason := range []string{"patient", "DEBUGINFOD_TIMEOUT", "has answered"} {
		address, _ := hangingServer(t)
		if reason == "DEBUGINFOD_TIMEOUT" {
			t.Setenv(reason, "90")
		}
		messages := make(lines, 10)
		f := FromEnvironment(&Waits{}, messages)
		f.Impatient = reason != "patient"
		if reason == "has answered" {
			f.patience = time.Hour
			_, _ = f.Path(t.Context(), "0404", "debuginfo")
		}
		f.patience = time.Millisecond
		ctx, cancel := context.WithCancel(t.Context())
		var line string
		go func() { line = <-messages; cancel() }()
		_, err := f.Path(ctx, "abcd", "debuginfo")
		<-ctx.Done()
		if !errors.Is(err, context.Canceled) || !strings.HasPrefix(line, "Waiting for the debuginfod server "+address) {
			t.Errorf("%s: Path returns %v after %q, want a wait that it announces", reason, err, line)
		}
	}
}

// The timeout of one request also ends those that wait at the same time.
func TestFindersThatShareWaitsMeetOneTimeout(t *testing.T) {
	_, hanging := hangingServer(t)
	waits := &Waits{}
	find := func(timeout time.Duration) error {
		f := FromEnvironment(waits, io.Discard)
		f.Timeout = timeout
		_, _, err := f.Find(t.Context(), "abcd")
		return err
	}
	parallel := make(chan error)
	go func() { parallel <- find(0) }()
	<-hanging
	for i, err := range []error{find(time.Millisecond), <-parallel, find(0)} {
		if !errors.Is(err, errSlow) {
			t.Errorf("search %d returns %v, want errSlow", i, err)
		}
	}
}

// The timeouts of net/http for the connection and for TLS are shorter than DEBUGINFOD_TIMEOUT.
func TestServerIsSkippedAfterATimeoutOfItsConnection(t *testing.T) {
	server := httptest.NewUnstartedServer(nil) // it accepts no connections
	defer server.Close()
	var attempts atomic.Int64
	defer func(old http.RoundTripper) { http.DefaultClient.Transport = old }(http.DefaultClient.Transport)
	http.DefaultClient.Transport = &http.Transport{
		TLSHandshakeTimeout: time.Millisecond,
		Proxy:               func(*http.Request) (*url.URL, error) { attempts.Add(1); return nil, nil },
	}
	_, _, err := withServers(t.TempDir(), "https://"+server.Listener.Addr().String()).Find(t.Context(), "abcd")
	if err == nil || !strings.Contains(err.Error(), "handshake timeout") || attempts.Load() != 1 {
		t.Errorf("Find returns %v after %d attempts, want the timeout of one", err, attempts.Load())
	}
}
