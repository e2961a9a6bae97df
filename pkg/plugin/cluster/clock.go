// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"net/http"
	"sync/atomic"
	"time"
)

// serverClock knows the time of the API server from the header Date of its responses.
type serverClock struct{ last atomic.Pointer[time.Time] }

func (c *serverClock) wrap(next http.RoundTripper) http.RoundTripper {
	return roundTrip(func(r *http.Request) (*http.Response, error) {
		resp, err := next.RoundTrip(r)
		if err == nil {
			if date, err := http.ParseTime(resp.Header.Get("Date")); err == nil {
				c.last.Store(&date)
			}
		}
		return resp, err
	})
}

// ServerTime returns the time of the last response by the clock of the server, rounded down to a
// second. If no response has had a time yet, it returns the local time.
func (s *Session) ServerTime() time.Time {
	if t := s.clock.last.Load(); t != nil {
		return *t
	}
	return s.App.Now()
}
