// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"sync"

	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/plugin/fetch"
)

// login prevents repeated runs of the credential plugin of a kubeconfig. The HTTP clients of a
// session share it.
//
// client-go runs the plugin for each request without credentials and after each response 401, and
// each run may open a browser. With login, only one run is active at a time, a failed run is not
// repeated, and each rejected token leads to one run.
type login struct {
	mu     sync.Mutex // held while a request gets its credentials
	failed error      // error of the failed run of the plugin

	rejected sync.Map // Authorization headers of requests that failed with 401
}

// statusKeepToken temporarily replaces the status 401, so that client-go does not run the plugin.
const statusKeepToken = 1000 + http.StatusUnauthorized

// onCredentials is the context key of a function that is called when the request has its
// credentials.
type onCredentials struct{}

// client returns an HTTP client that authenticates with the credentials of config.
func (l *login) client(config *rest.Config) (*http.Client, error) {
	config = rest.CopyConfig(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return l.authenticated(next) })
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, fmt.Errorf("create client: %w", err)
	}
	return &http.Client{Transport: l.anonymous(transport), Timeout: config.Timeout}, nil
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// anonymous handles requests without credentials. next adds them; it is the transport of client-go.
func (l *login) anonymous(next http.RoundTripper) roundTrip {
	return func(r *http.Request) (*http.Response, error) {
		l.mu.Lock()
		unlock := sync.OnceFunc(l.mu.Unlock)
		defer unlock()
		if l.failed != nil {
			return nil, l.failed
		}
		sent := false
		ctx := context.WithValue(r.Context(), onCredentials{}, func() { sent = true; unlock() })
		resp, err := next.RoundTrip(r.WithContext(ctx))
		if err != nil && !sent {
			err = fmt.Errorf("%w: %w", fetch.ErrLogin, err)
			l.failed = err
		}
		if err == nil && resp.StatusCode == statusKeepToken {
			resp.StatusCode = http.StatusUnauthorized
		}
		return resp, err
	}
}

// authenticated handles requests with credentials. next sends them to the server.
func (l *login) authenticated(next http.RoundTripper) roundTrip {
	return func(r *http.Request) (*http.Response, error) {
		if got, ok := r.Context().Value(onCredentials{}).(func()); ok {
			got()
		}
		resp, err := next.RoundTrip(r)
		if err == nil && resp.StatusCode == http.StatusUnauthorized {
			if _, again := l.rejected.LoadOrStore(r.Header.Get("Authorization"), true); again {
				resp.StatusCode = statusKeepToken
			}
		}
		return resp, err
	}
}
