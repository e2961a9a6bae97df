// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package stall contains an HTTP client with a timeout for each transfer of data, instead of one
// for the whole request.
package stall

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

// Doer sends HTTP requests, like http.Client.
type Doer interface {
	Do(*http.Request) (*http.Response, error)
}

// Client is an HTTP client that cancels a request if no data is transferred for the timeout
// while it connects, sends, waits for the response or reads it. So a store that hangs causes an
// error, and a slow one does not. The time between two reads of the caller does not count.
//
// It does not read the body of a request after Do has returned, even if the store responds early.
// The caller can therefore reuse the data.
type Client struct {
	Doer    Doer
	Timeout time.Duration
}

// errStalled is the reason for canceling a request.
var errStalled = errors.New("no data transferred")

// Do implements Doer.
func (c *Client) Do(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	t := &stallTimer{timeout: c.Timeout, ctx: ctx}
	t.timer = time.AfterFunc(c.Timeout, func() { cancel(errStalled) })
	req = req.WithContext(ctx)
	body := &requestBody{ReadCloser: req.Body, timer: t, left: req.ContentLength}
	if req.Body != nil && req.Body != http.NoBody {
		req.Body = body
		req.GetBody = nil
	}
	resp, err := c.Doer.Do(req)
	body.finish()
	t.timer.Stop()
	if err != nil {
		err = t.stallError(err)
		cancel(nil)
		return nil, err
	}
	resp.Body = &responseBody{resp.Body, t, cancel}
	return resp, nil
}

// RoundTrip implements http.RoundTripper.
func (c *Client) RoundTrip(req *http.Request) (*http.Response, error) { return c.Do(req) }

// stallTimer cancels one request after the timeout.
type stallTimer struct {
	timeout time.Duration
	timer   *time.Timer
	ctx     context.Context
}

func (t *stallTimer) restart() { t.timer.Reset(t.timeout) }

// stallError returns errStalled if the timer caused err, and err otherwise.
func (t *stallTimer) stallError(err error) error {
	if err != nil && err != io.EOF && context.Cause(t.ctx) == errStalled {
		return fmt.Errorf("%w for %v", errStalled, t.timeout)
	}
	return err
}

// requestBody restarts the timer each time the client reads data to send.
type requestBody struct {
	io.ReadCloser
	timer *stallTimer

	mu       sync.Mutex // is locked during reads
	left     int64      // bytes until the end; not positive if the length is unknown
	ended    bool       // all data has been read
	finished bool       // the client must not read more
}

func (b *requestBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended {
		return 0, io.EOF
	}
	if b.finished {
		<-b.timer.ctx.Done() // an error would close the connection before the response has been read
		return 0, context.Cause(b.timer.ctx)
	}
	b.timer.restart()
	n, err := b.ReadCloser.Read(p)
	b.left -= int64(n)
	b.ended = err == io.EOF || b.left == 0 && n > 0
	return n, err
}

// finish waits for the current read, and prevents further ones.
func (b *requestBody) finish() {
	b.mu.Lock()
	b.finished = true
	b.mu.Unlock()
}

// responseBody runs the timer only during reads.
type responseBody struct {
	io.ReadCloser
	timer  *stallTimer
	cancel context.CancelCauseFunc
}

func (b *responseBody) Read(p []byte) (int, error) {
	b.timer.restart()
	n, err := b.ReadCloser.Read(p)
	b.timer.timer.Stop()
	return n, b.timer.stallError(err)
}

func (b *responseBody) Close() error {
	b.timer.timer.Stop()
	b.cancel(nil) // first, because with HTTP/2, Close waits for a blocked read of the request's body
	return b.ReadCloser.Close()
}
