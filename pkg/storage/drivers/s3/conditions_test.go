// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

var ifAbsent = storage.PutOptions{IfAbsent: true, MaxSize: 100}

// writtenByDriver contains the objects of an imitation, and writes them with the driver.
type writtenByDriver struct {
	*storagetest.Memory
	driver *Bucket
}

func (b writtenByDriver) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
	return b.driver.Put(ctx, key, r, opts)
}

// withoutConditions runs a test with a store that refuses conditions, and one that ignores them.
func withoutConditions(t *testing.T, test func(*testing.T, writtenByDriver)) {
	for name, q := range map[string]quirks{"Swift": swift, "Garage": garage} {
		t.Run(name, func(t *testing.T) {
			s, b := imitate(t, q)
			test(t, writtenByDriver{&s.objects, b})
		})
	}
}

// wantNoChange checks that a call returns the error, and changes no object.
func (b writtenByDriver) wantNoChange(t *testing.T, want error, call func() error) {
	t.Helper()
	before := b.Content()
	if err := call(); !errors.Is(err, want) {
		t.Errorf("the repeated call returns %v, want %v", err, want)
	}
	if after := b.Content(); !maps.Equal(after, before) {
		t.Errorf("the repeated call leaves %q, want %q", after, before)
	}
}

func TestDumpIsCommittedOnceWithoutConditions(t *testing.T) {
	withoutConditions(t, func(t *testing.T, b writtenByDriver) {
		k := storage.Key{Namespace: "shop", Pod: "web-0", Container: "app", ID: storage.NewID(time.Now())}
		commit := func(core string) error {
			body := storage.Body{Reader: strings.NewReader(core), CheckWritable: true}
			return storage.NewDumps(b).Commit(t.Context(), k, body, func(o storage.Object) (*v1alpha1.CoreDump, error) {
				record := storagetest.Record(k, 0)
				record.Status.Size = o.Size
				return record, nil
			})
		}
		required.NoError(t, commit("first"))
		b.wantNoChange(t, storage.ErrExists, func() error { return commit("second") })
	})
}

func TestCrashIsRecordedOnceWithoutConditions(t *testing.T) {
	withoutConditions(t, func(t *testing.T, b writtenByDriver) {
		crashes := storage.NewCrashes(b)
		k, c := storagetest.Exit("shop", "uid", "web-0", time.Now())
		put := func() error { return errors.Join(crashes.Put(t.Context(), k, c), crashes.PutCore(t.Context(), k, c)) }
		required.NoError(t, put())
		c.Status.Core.Reason = "lost"
		b.wantNoChange(t, nil, put)
	})
}

func TestOutdatedHistoryIsNotSavedWithoutConditions(t *testing.T) {
	withoutConditions(t, func(t *testing.T, b writtenByDriver) {
		ctx := t.Context()
		var records []storage.Object
		countWith := func(pod string) *history.History {
			k, c := storagetest.Exit("shop", "uid", pod, time.Now())
			required.NoError(t, storage.NewCrashes(b).Put(ctx, k, c))
			record, err := b.Stat(ctx, k.Record())
			required.NoError(t, err)
			records = append(records, record)
			h, err := history.Load(ctx, b, "shop", "uid")
			required.NoError(t, err)
			_, err = h.Add(ctx, storage.NewCrashes(b), slices.Values(records), func(storage.ListedCrash) bool { return true })
			required.NoError(t, err)
			return h
		}
		outdated := countWith("web-0")
		required.NoError(t, countWith("web-1").Save(ctx, b, "cluster", history.Limits{}))
		b.wantNoChange(t, storage.ErrChanged, func() error { return outdated.Save(ctx, b, "cluster", history.Limits{}) })

		required.NoError(t, countWith("web-2").Save(ctx, b, "cluster", history.Limits{}))
		groups, err := history.NewReader(storage.NewDumps(b)).Groups(ctx, "shop", "uid")
		var count int64
		for _, g := range groups {
			count += g.Status.Count
		}
		if err != nil || count != 3 {
			t.Errorf("the groups count %d crashes, %v; want 3", count, err)
		}
	})
}

func TestCountingBeginsOnceWithoutConditions(t *testing.T) {
	withoutConditions(t, func(t *testing.T, b writtenByDriver) {
		begin := func(since time.Time) error { return history.Begin(t.Context(), b, "cluster", since, history.Limits{}) }
		required.NoError(t, begin(time.Now().Add(-time.Hour)))
		b.wantNoChange(t, nil, func() error { return begin(time.Now()) })
	})
}

func TestAnswerToCheckDecidesAboutConditionalWrite(t *testing.T) {
	for name, c := range map[string]struct {
		store   quirks
		head    int
		want    error
		content string
	}{
		"outage":                         {garage, 503, storage.ErrUnavailable, "old"},
		"expired token":                  {garage, 400, storage.ErrDenied, "old"},
		"write-only account":             {quirks{}, 403, storage.ErrExists, "old"},
		"write-only account in Swift":    {swift, 403, nil, "new"},
		"another writer after the check": {laterSwift, 404, storage.ErrExists, "old"},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := imitate(t, c.store)
			s.put("key", []byte("old"))
			b := answering(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodHead {
					w.WriteHeader(c.head)
					return
				}
				s.ServeHTTP(w, r)
			})
			_, err := b.Put(t.Context(), "key", strings.NewReader("new"), ifAbsent)
			if got := s.objects.Content()["key"]; !errors.Is(err, c.want) || got != c.content {
				t.Errorf("Put returns %v and leaves %q, want %v and %q", err, got, c.want, c.content)
			}
		})
	}
}

func TestUploadInPartsKeepsAnObjectWithoutConditions(t *testing.T) {
	withoutConditions(t, func(t *testing.T, b writtenByDriver) {
		_, err := b.Put(t.Context(), "key", strings.NewReader("old"), ifAbsent)
		required.NoError(t, err)
		_, err = b.Put(t.Context(), "key", strings.NewReader(strings.Repeat("x", 9*mib)), storage.PutOptions{IfAbsent: true})
		if got := b.Content()["key"]; !errors.Is(err, storage.ErrExists) || got != "old" {
			t.Errorf("Put returns %v and leaves %.10q, want %v and the old content", err, got, storage.ErrExists)
		}
	})
}

// Amazon charges for each request.
func TestConditionalWriteToAmazonIsOneRequest(t *testing.T) {
	s, b := imitate(t, quirks{})
	var methods []string
	b.store.client = s3.New(b.store.client.Options(), func(o *s3.Options) {
		o.BaseEndpoint = nil
		o.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
			methods = append(methods, r.Method)
			w := httptest.NewRecorder()
			if r.Method == http.MethodPut {
				s.ServeHTTP(w, r)
			}
			return w.Result(), nil
		})
	})
	_, err := b.Put(t.Context(), "key", strings.NewReader("record"), ifAbsent)
	if err != nil || !slices.Equal(methods, []string{http.MethodPut}) {
		t.Errorf("Put sends %q and returns %v, want one successful PUT", methods, err)
	}
}

// Nodes delete their copy of a record after a success.
func TestPageOfWebsiteIsNotTakenForCrashRecord(t *testing.T) {
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"page"`)
		http.ServeContent(w, r, "index.html", time.Now(), strings.NewReader("<html>Maintenance</html>"))
	})
	k, c := storagetest.Exit("shop", "uid", "web-0", time.Now())
	if err := storage.NewCrashes(b).Put(t.Context(), k, c); !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("Put returns %v, want %v", err, storage.ErrUnavailable)
	}
}
