// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debuginfod

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"example.io/coredump/pkg/util/safetext"
)

// defaultPatience is the time for which users wait without an explanation.
const defaultPatience = 5 * time.Second

// errNoAnswer does not name the server, because a warning has done so.
var errNoAnswer = errors.New("a server has not answered")

// Waits remembers how servers have responded. Finders that share it wait only once for a server
// that hangs. The zero value is ready for use, and safe for concurrent use.
type Waits struct {
	mu      sync.Mutex // also serializes the messages
	servers map[string]*server
}

// server is the state of a server.
type server struct {
	name string // its URL without credentials
	// usable ends when the server is no longer used. skip ends it with the reason.
	usable context.Context
	skip   context.CancelCauseFunc
	// answered is true after any response, and announced after a message about the server.
	answered, announced atomic.Bool
}

// server returns the state of the server with a URL.
func (w *Waits) server(url string) *server {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.servers == nil {
		w.servers = map[string]*server{}
	}
	if w.servers[url] == nil {
		s := &server{name: safetext.RedactURLs(url)}
		s.usable, s.skip = context.WithCancelCause(context.Background())
		w.servers[url] = s
	}
	return w.servers[url]
}

// explainWait prints a line about a server if stop is not called within f.patience, but only once.
// With f.Impatient, it skips a server that has never answered.
func (f *Finder) explainWait(s *server) (stop func()) {
	explained := make(chan struct{})
	timer := time.AfterFunc(f.patience, func() {
		defer close(explained)
		if s.announced.Swap(true) {
			return
		}
		text := fmt.Sprintf("Waiting for the debuginfod server %s. DEBUGINFOD_TIMEOUT=SECONDS limits the wait.", s.name)
		if f.Impatient && !f.hasOwnTimeout && !s.answered.Load() {
			s.skip(errNoAnswer)
			text = fmt.Sprintf("warning: the debuginfod server %s has not answered within %v. "+
				"To wait longer, add --symbols or set DEBUGINFOD_TIMEOUT=SECONDS.", s.name, f.patience)
		}
		f.waits.mu.Lock()
		defer f.waits.mu.Unlock()
		fmt.Fprintln(f.messages, text)
	})
	return func() {
		if !timer.Stop() {
			<-explained
		}
	}
}
