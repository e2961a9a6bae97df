// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
	"example.io/coredump/pkg/storage/storagetest"
)

// answering returns a bucket that sends its requests to the handler.
func answering(t *testing.T, handler http.HandlerFunc) *Bucket {
	t.Helper()
	server := httptest.NewTestServer(t, handler)
	server.Start()
	(&storagetest.S3{}).SetenvOf(t, "id", "secret")
	opts := Options{Bucket: "bucket", Endpoint: server.URL, PathStyle: true, Transfer: storagetest.Transfer()}
	opts.Attempts = 1
	return open(t, opts)
}

func TestDeleteRespectsLimitsOfRequests(t *testing.T) {
	deleted := 0
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		keys := strings.Count(string(body), "<Key>")
		if r.Header.Get("Content-MD5") == "" || keys > maxDelete {
			fail(w, 400, "InvalidRequest")
			return
		}
		deleted += keys
		w.Header().Set("Content-Type", "application/xml")
		_, _ = io.WriteString(w, `<DeleteResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"></DeleteResult>`)
	})
	keys := make([]string, maxDelete+1)
	for i := range keys {
		keys[i] = fmt.Sprint("ns/", i)
	}
	if failed, err := b.Delete(t.Context(), keys...); err != nil || deleted != len(keys) {
		t.Errorf("deleted %d of %d, failed: %q, %v", deleted, len(keys), failed, err)
	}
}

func TestArchivedObjectReturnsErrArchived(t *testing.T) {
	b := answering(t, func(w http.ResponseWriter, _ *http.Request) { fail(w, 403, "InvalidObjectState") })
	_, err := b.Open(t.Context(), "ns/key", "", 0, -1)
	if !errors.Is(err, storage.ErrArchived) || errors.Is(err, storage.ErrDenied) {
		t.Errorf("got %v, want %v", err, storage.ErrArchived)
	}
}

func TestOnlyAListBlamesTheEndpointForAMissingKey(t *testing.T) {
	b := answering(t, func(w http.ResponseWriter, _ *http.Request) { fail(w, 404, noSuchKey) })
	const advice = "the endpoint probably contains the name of the bucket"
	lists := []string{"list", "list directories", "ping"}
	for operation, err := range storagetest.Requests(t, b) {
		if want := slices.Contains(lists, operation); strings.Contains(fmt.Sprint(err), advice) != want {
			t.Errorf("%s returns %v, want the advice about the endpoint: %t", operation, err, want)
		}
	}
}

func TestRefusalOfEgressProxyIsReported(t *testing.T) {
	proxy := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			t.Errorf("the proxy got %s %s", r.Method, r.URL)
		}
		w.Header().Set("Via", "1.1 egress.example.com (squid)")
		w.WriteHeader(http.StatusForbidden)
	}))
	proxy.Start()
	through, err := url.Parse(proxy.URL)
	if err != nil {
		t.Fatal(err)
	}
	b := answering(t, nil)
	b.store.opts.Endpoint = "https://store.example.com"
	cfg, err := load(t.Context(), b.store.opts)
	if err != nil {
		t.Fatal(err)
	}
	cfg.HTTPClient = cfg.HTTPClient.(*awshttp.BuildableClient).WithTransportOptions(func(tr *http.Transport) {
		tr.Proxy = http.ProxyURL(through)
	})
	b.store.client = newClient(cfg, b.store.opts)
	for operation, err := range storagetest.Requests(t, b) {
		text := fmt.Sprint(err)
		if !errors.Is(err, storage.ErrUnavailable) || !strings.Contains(text, "egress.example.com") ||
			!strings.Contains(text, "403 Forbidden") {
			t.Errorf("%s: got %v", operation, err)
		}
	}
}

func TestInvalidListIsNotEmptyBucket(t *testing.T) {
	for name, body := range map[string]string{
		"nothing": "",
		"XHTML":   `<?xml version="1.0" encoding="UTF-8"?><html xmlns="http://www.w3.org/1999/xhtml"><body>Log in</body></html>`,
	} {
		t.Run(name, func(t *testing.T) {
			b := answering(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) })
			errs := storagetest.Requests(t, b)
			for _, err := range b.Uploads(t.Context()) {
				errs["list uploads"] = err
			}
			for _, request := range []string{"ping", "list", "list directories", "list uploads"} {
				if err := errs[request]; !errors.Is(err, storage.ErrUnavailable) {
					t.Errorf("%s: got %v, want %v", request, err, storage.ErrUnavailable)
				}
			}
		})
	}
}

// Garage 2.2 ends a list at the first key after the start that lacks the prefix.
func TestListDoesNotStartBeforeItsPrefix(t *testing.T) {
	for after, want := range map[string]string{"bank/key": "", "shop/key": "shop/key"} {
		b := answering(t, func(w http.ResponseWriter, r *http.Request) {
			if got := r.URL.Query().Get("start-after"); got != want {
				t.Errorf("a list of shop/ after %q sends the start %q, want %q", after, got, want)
			}
			_, _ = io.WriteString(w, "<ListBucketResult></ListBucketResult>")
		})
		for obj, err := range b.List(t.Context(), "shop/", after) {
			t.Errorf("List yields %+v, %v; want nothing", obj, err)
		}
	}
}

func TestServerTimeIsFromStore(t *testing.T) {
	want := time.Date(2020, 2, 29, 12, 0, 0, 0, time.UTC)
	b := answering(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", want.Format(http.TimeFormat))
		_, _ = io.WriteString(w, "<ListBucketResult></ListBucketResult>")
	})
	if got, err := b.ServerTime(t.Context()); err != nil || !got.Equal(want) {
		t.Errorf("%v, %v, want %v", got, err, want)
	}
}

// Each new connection to a store in a cloud costs a TLS handshake.
func TestConnectionsOfParallelRequestsStayOpen(t *testing.T) {
	var clients sync.Map
	var arrived, requests sync.WaitGroup
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		clients.Store(r.RemoteAddr, true)
		arrived.Done()
		arrived.Wait()
		fmt.Fprint(w, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
	})
	for range 2 {
		arrived.Add(httpstore.MaxIdle)
		for range httpstore.MaxIdle {
			requests.Go(func() {
				for _, err := range b.List(t.Context(), "shop/", "") {
					t.Errorf("List returns an object or %v, want nothing", err)
				}
			})
		}
		requests.Wait()
	}
	connections := 0
	for range clients.Range {
		connections++
	}
	// A connection can become idle just after its request has returned.
	if most := httpstore.MaxIdle * 3 / 2; connections > most {
		t.Errorf("two rounds of %d requests open %d connections, want at most %d", httpstore.MaxIdle, connections, most)
	}
}

func TestWrongRegionIsNamed(t *testing.T) {
	const advice = `the bucket is in the region "eu-west-1"`
	for _, tc := range []struct {
		status       int
		code, region string
		named        bool
	}{
		{301, "PermanentRedirect", "eu-west-1", true},
		{400, "AuthorizationHeaderMalformed", "eu-west-1", true},
		{400, "InvalidRequest", "us-east-1", false}, // the configured one
		{403, "AccessDenied", "eu-west-1", false},
		{301, "PermanentRedirect", "", false},
	} {
		t.Setenv("AWS_REGION", "us-east-1")
		b := answering(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Amz-Bucket-Region", tc.region)
			fail(w, tc.status, tc.code)
		})
		for _, err := range []error{b.Ping(t.Context()), storage.PutTestObject(t.Context(), b, storage.WriteTestKey)} {
			if text := fmt.Sprint(err); strings.Contains(text, "region") != tc.named || tc.named && !strings.Contains(text, advice) {
				t.Errorf("%s with the region %q returns %v, want it to name the region: %t", tc.code, tc.region, err, tc.named)
			}
		}
	}
}
