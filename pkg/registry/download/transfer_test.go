// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	authenticated "k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/request"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/access"
	"example.io/coredump/pkg/registry/inflight"
	"example.io/coredump/pkg/storage"
)

// zeros is a store with cores that contain only zeros. Each read takes pause.
type zeros struct {
	Cores
	pause time.Duration
}

func (zeros) CheckBody(context.Context, *v1alpha1.CoreDump) (storage.BodyInfo, error) {
	return storage.BodyInfo{Sized: true}, nil
}

func (z zeros) OpenCore(_ context.Context, d *v1alpha1.CoreDump) (io.ReadCloser, error) {
	return io.NopCloser(io.LimitReader(z, d.Status.Size)), nil
}

func (z zeros) Read(p []byte) (int, error) {
	time.Sleep(z.pause)
	clear(p)
	return len(p), nil
}

// trickle is a connection to a client that reads rate bytes per second.
type trickle struct {
	*httptest.ResponseRecorder
	rate    int
	expired atomic.Bool
}

func (c *trickle) Write(p []byte) (n int, err error) {
	for ; n < len(p); n += c.rate {
		if time.Sleep(time.Second * time.Duration(min(c.rate, len(p)-n)) / time.Duration(c.rate)); c.expired.Load() {
			return n, os.ErrDeadlineExceeded
		}
	}
	return len(p), nil
}

func (c *trickle) FlushError() error { return nil }

func (c *trickle) SetWriteDeadline(t time.Time) error {
	c.expired.Store(!t.IsZero() && t.Before(time.Now()))
	return nil
}

// responder stores the Status of a rejected request.
type responder struct{ err error }

func (r *responder) Object(int, runtime.Object) {}
func (r *responder) Error(err error)            { r.err = err }

// server is a download server with one dump of 64 MiB and two slots.
type server struct {
	*Server
	dump *v1alpha1.CoreDump
}

func newZeros(cores zeros) server {
	dump := storage.PartialRecord(storage.Key{Namespace: "shop", Pod: "web-0", Container: "app",
		ID: "20260701t120000z-0123456789"})
	dump.Status.Size = 64 << 20
	dump.Status.SHA256 = strings.Repeat("0", 64)
	return server{dump: dump, Server: NewServer(Config{
		Cores: cores, Limits: inflight.Limits{Total: 2}, StallTimeout: 5 * time.Minute, Workers: 1, Now: time.Now,
		Access: access.NewChecker(nil, authorizer.AuthorizerFunc(func(context.Context,
			authorizer.Attributes) (authorizer.Decision, string, error) {
			return authorizer.DecisionAllow, "", nil
		}), nil, nil),
	})}
}

// get downloads the dump as the user. It returns the error if the download is incomplete.
func (s server) get(user, format string, rate int) error {
	return s.serve(&trickle{ResponseRecorder: httptest.NewRecorder(), rate: rate}, httptest.NewRequest(http.MethodGet, "/?format="+format, nil), user)
}

// serve is like get, for any request and connection.
func (s server) serve(w http.ResponseWriter, req *http.Request, user string) (result error) {
	var rejected responder
	r := &REST{Server: s.Server, Select: func(context.Context, string, Query) ([]*v1alpha1.CoreDump, error) {
		return []*v1alpha1.CoreDump{s.dump}, nil
	}}
	handler, err := r.Connect(request.WithNamespace(context.Background(), "shop"), s.dump.Name, nil, &rejected)
	if err != nil {
		return err
	}
	ctx := request.WithUser(req.Context(), &authenticated.DefaultInfo{Name: user})
	ctx = request.WithRequestInfo(ctx, &request.RequestInfo{IsResourceRequest: true, Verb: "get", Namespace: "shop"})
	defer func() {
		if v := recover(); v == http.ErrAbortHandler {
			result = http.ErrAbortHandler
		} else if v != nil {
			panic(v)
		}
	}()
	handler.ServeHTTP(w, req.WithContext(ctx))
	return rejected.err
}

// Two accounts of a tenant read a few KiB per second and occupy all slots.
func TestSlowDownloadsEndIfOthersNeedTheirSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newZeros(zeros{})
		ended := make(chan string, 2)
		var downloads sync.WaitGroup
		defer downloads.Wait()
		for name, rate := range map[string]int{"mallory": 4 << 10, "malloy": 5 << 10} {
			downloads.Go(func() {
				if err := s.get(name, "core", rate); err == http.ErrAbortHandler {
					ended <- name
				}
			})
		}
		time.Sleep(3 * time.Minute)
		if err := s.get("alice", "core", 1<<20); err == nil || !strings.Contains(err.Error(), "2 downloads") {
			t.Fatalf("got %v, want 429", err)
		}
		if name := <-ended; name != "mallory" {
			t.Errorf("%s was aborted, but is not the slowest", name)
		}
		synctest.Wait()
		if err := s.get("alice", "core", 1<<20); err != nil {
			t.Errorf("after the retry: %v", err)
		}
		select {
		case name := <-ended:
			t.Errorf("%s was aborted, although a slot was free", name)
		default:
		}
	})
}

func TestWellCompressedDownloadIsNotSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newZeros(zeros{pause: 100 * time.Millisecond}) // for reads of at most 64 KiB
		var downloads sync.WaitGroup
		for _, name := range []string{"alice", "bob"} {
			downloads.Go(func() {
				if err := s.get(name, "tar.gz", 1<<20); err != nil {
					t.Errorf("download of %s: %v", name, err)
				}
			})
		}
		for time.Sleep(70 * time.Second); s.get("carol", "core", 1<<20) != nil; {
			time.Sleep(time.Second)
		}
		downloads.Wait()
	})
}
