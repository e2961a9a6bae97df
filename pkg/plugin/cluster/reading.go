// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"example.io/coredump/pkg/plugin/apierror"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/objects"
)

const (
	// PageTimeout limits an answer's wait for each page of a list of Kubernetes. The whole list has
	// no limit, because a large cluster needs many pages.
	PageTimeout = 20 * time.Second
	// shortTimeout replaces DetailTimeout in a session from WithShortTimeouts.
	shortTimeout = 3 * time.Second
)

// reading is what the parts of one answer share.
type reading struct {
	memo objects.Memo

	mu     sync.Mutex
	unread map[string]error // why a part of the answer is missing
}

// ForAnswer returns a session for one answer, such as a page or a poll of gate. It reads each list
// of Kubernetes and each log of a pod once, and collects what Failed notes. If s is such a session,
// ForAnswer returns s.
func (s *Session) ForAnswer() *Session {
	if s.reading != nil {
		return s
	}
	one := *s
	one.reading = &reading{unread: map[string]error{}}
	return &one
}

// In returns a copy of the session for another namespace.
func (s *Session) In(namespace string) *Session {
	other := *s
	other.Namespace = namespace
	return &other
}

// Quiet returns a copy of the session that prints no warnings.
func (s *Session) Quiet() *Session {
	quiet := *s
	quiet.App = new(*s.App)
	quiet.App.ErrOut = io.Discard
	return &quiet
}

// WithoutStacks returns a copy of the session with lists that lack the stack traces, which are most
// of their size.
func (s *Session) WithoutStacks() *Session {
	small := *s
	small.withoutStacks = true
	return &small
}

// At returns a copy of the session in which Now always returns a time.
func (s *Session) At(now time.Time) *Session {
	fixed := *s
	fixed.clock = &serverClock{local: func() time.Time { return now }}
	return &fixed
}

// WithShortTimeouts returns a copy of the session for an answer that has already waited for
// DetailTimeout.
func (s *Session) WithShortTimeouts() *Session {
	shortened := *s
	shortened.shortened = true
	return &shortened
}

// DetailWait returns the time for which the description of a crash waits for a log or for Events.
func (s *Session) DetailWait() time.Duration {
	if s.shortened {
		return shortTimeout
	}
	return DetailTimeout
}

// Objects returns the lists of a namespace, or of all if it is empty. PageTimeout applies if the
// session is from ForAnswer.
func (s *Session) Objects(namespace string) objects.Lists {
	l := objects.Lists{Client: s.Core, Namespace: namespace, Memo: s.memo()}
	if s.reading != nil {
		l.PageTimeout = PageTimeout
	}
	return l
}

func (s *Session) memo() *objects.Memo {
	if s.reading == nil {
		return nil
	}
	return &s.reading.memo
}

// The parts of an answer that several requests can fail to read.
const (
	PartLogs     = "logs"
	PartRecords  = "the records of crashes"
	PartVersions = "the versions of workloads"
)

// Failed reports whether a request has failed. A session from ForAnswer notes the missing part.
func (s *Session) Failed(part string, err error) bool {
	if err == nil || s.reading == nil {
		return err != nil
	}
	s.reading.mu.Lock()
	defer s.reading.mu.Unlock()
	s.reading.unread[part] = err
	return true
}

// Replaced removes a part that Failed has noted, because the answer has it from another source. The
// session must be from ForAnswer.
func (s *Session) Replaced(part string) {
	s.reading.mu.Lock()
	defer s.reading.mu.Unlock()
	delete(s.reading.unread, part)
}

// Unread returns a sentence with all parts that Failed has noted, or "". If the coredump API has
// failed, a second one names the command status. The session must be from ForAnswer.
func (s *Session) Unread() string {
	s.reading.mu.Lock()
	defer s.reading.mu.Unlock()
	parts := map[string][]string{}
	for _, part := range cli.SortedKeys(s.reading.unread) {
		why := whyUnread(s.reading.unread[part])
		parts[why] = append(parts[why], part)
	}
	var reasons []string
	for _, why := range cli.SortedKeys(parts) {
		reasons = append(reasons, strings.Join(parts[why], ", ")+" ("+why+")")
	}
	text := cli.Enclose("Could not read: ", strings.Join(reasons, "; "), ".")
	if IsUnavailable(s.reading.unread[PartRecords]) {
		text += " " + apierror.StatusAdvice
	}
	return text
}

// LacksPermission reports whether Failed has noted a part that the user may not read. The session
// must be from ForAnswer.
func (s *Session) LacksPermission() bool {
	s.reading.mu.Lock()
	defer s.reading.mu.Unlock()
	return slices.ContainsFunc(slices.Collect(maps.Values(s.reading.unread)), isForbidden)
}

// IsUnavailable reports whether a request has failed on the server, or got no answer in time.
func IsUnavailable(err error) bool {
	return cli.HTTPStatus(err) >= http.StatusInternalServerError || errors.Is(err, context.DeadlineExceeded)
}

func whyUnread(err error) string {
	switch {
	case isForbidden(err):
		return "no permission"
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer in time"
	}
	return "the request failed"
}

func isForbidden(err error) bool { return cli.ExitCode(context.Background(), err) == cli.ExitForbidden }
