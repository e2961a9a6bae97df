// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stall

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// clientFunc is an HTTP client without a network.
type clientFunc func(*http.Request) (*http.Response, error)

func (f clientFunc) Do(r *http.Request) (*http.Response, error) { return f(r) }

// readerFunc is the body of a response.
type readerFunc func(p []byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// get sends a request and returns the body of the response, which the function body creates.
func get(t *testing.T, timeout time.Duration, body func(*http.Request) io.Reader) io.ReadCloser {
	t.Helper()
	client := &Client{Timeout: timeout, Doer: clientFunc(func(r *http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(body(r))}, nil
	})}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://store.example.com/bucket/key", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	return resp.Body
}

func TestSlowReaderDoesNotCauseTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		content := strings.NewReader("content")
		body := get(t, time.Second, func(r *http.Request) io.Reader {
			return readerFunc(func(p []byte) (int, error) {
				if err := r.Context().Err(); err != nil {
					return 0, err
				}
				return content.Read(p[:1])
			})
		})
		defer body.Close()
		for i := range 7 {
			time.Sleep(time.Hour) // pause of the caller between two reads
			if n, err := body.Read(make([]byte, 10)); n != 1 || err != nil {
				t.Fatalf("read %d: %d bytes, %v", i, n, err)
			}
		}
	})
}

func TestHangingResponseCausesTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		body := get(t, time.Second, func(r *http.Request) io.Reader {
			return readerFunc(func([]byte) (int, error) { <-r.Context().Done(); return 0, r.Context().Err() })
		})
		defer body.Close()
		if _, err := body.Read(make([]byte, 10)); !errors.Is(err, errStalled) {
			t.Errorf("got %v, want %v", err, errStalled)
		}
	})
}

func TestRequestBodyIsNotReadAfterResponse(t *testing.T) {
	var sent *http.Request
	client := &Client{Timeout: time.Minute, Doer: clientFunc(func(r *http.Request) (*http.Response, error) {
		sent = r
		if _, err := io.ReadFull(r.Body, make([]byte, 3)); err != nil {
			t.Error(err)
		}
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
	})}
	data := strings.NewReader("content")
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://store.example.com/bucket/key", data)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if n, err := sent.Body.Read(make([]byte, 10)); n != 0 || !errors.Is(err, context.Canceled) {
		t.Errorf("got %d bytes, %v, want %v", n, err, context.Canceled)
	}
	if data.Len() != len("tent") {
		t.Errorf("%d bytes are left, want 4", data.Len())
	}
}

type closerFunc func() error

func (f closerFunc) Close() error { return f() }

// With HTTP/2, Close waits for the goroutine that sends the body of the request.
func TestCloseEndsAReadOfTheRequestAfterAnEarlyResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // it fails if Close blocks
		c := &Client{Timeout: time.Minute, Doer: clientFunc(func(r *http.Request) (*http.Response, error) {
			return &http.Response{Body: struct {
				io.Reader
				io.Closer
			}{http.NoBody, closerFunc(func() error {
				_, err := io.ReadAll(r.Body)
				return err
			})}}, nil
		})}
		resp, err := c.Do(&http.Request{Body: io.NopCloser(strings.NewReader("unsent"))})
		if err != nil {
			t.Fatal(err)
		}
		if err := resp.Body.Close(); !errors.Is(err, context.Canceled) {
			t.Errorf("the read of the request returns %v, want %v", err, context.Canceled)
		}
	})
}
