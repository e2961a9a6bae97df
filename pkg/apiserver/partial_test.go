// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/warning"

	"example.io/coredump/pkg/registry/generic"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

const bankRecords = storage.CrashesPrefix + "bank/bank-1/"

// endlessBank is a bucket in which the namespace bank has more new crash records than anyone can
// list.
type endlessBank struct{ storage.Bucket }

func (b endlessBank) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	if !strings.HasPrefix(bankRecords, prefix) || prefix == "" || after > bankRecords+"3" {
		return b.Bucket.List(ctx, prefix, after)
	}
	return func(yield func(storage.Object, error) bool) {
		for i := 0; ; i++ {
			key := fmt.Sprintf("%s29990101t000000z-%010x.00000000.json", bankRecords, i)
			if !yield(storage.Object{Key: key}, ctx.Err()) {
				return
			}
		}
	}
}

// hangingBank is a bucket that does not respond to reads of the records of the namespace bank.
type hangingBank struct{ storage.Bucket }

func (b hangingBank) Open(ctx context.Context, key, etag string, offset, length int64) (io.ReadCloser, error) {
	if strings.HasPrefix(key, bankRecords) {
		<-ctx.Done()
	}
	return b.Bucket.Open(ctx, key, etag, offset, length)
}

type warnings []string

func (w *warnings) AddWarning(_, text string) { *w = append(*w, text) }

// listWith returns the namespaces of the objects in the first page for a query, and its warnings.
func (s *simulation) listWith(r rest.Storage, query string) (namespaces []string, warned warnings, err error) {
	ctx, cancel := context.WithTimeout(warning.WithWarningRecorder(s.t.Context(), &warned), time.Minute)
	defer cancel()
	var list runtime.Object
	generic.WithParameters(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		list, err = r.(rest.Lister).List(req.Context(), &metainternalversion.ListOptions{Limit: 500})
	})).ServeHTTP(nil, httptest.NewRequestWithContext(ctx, http.MethodGet, "/?"+query, nil))
	if err != nil {
		return nil, nil, err
	}
	err = meta.EachListItem(list, func(obj runtime.Object) error {
		namespaces = append(namespaces, obj.(metav1.Object).GetNamespace())
		return nil
	})
	return namespaces, warned, err
}

func TestOnlyPartialListsSkipANamespace(t *testing.T) {
	t.Parallel()
	endless := func(b storage.Bucket) storage.Bucket { return endlessBank{b} }
	hanging := func(b storage.Bucket) storage.Bucket { return hangingBank{b} }
	for name, c := range map[string]struct {
		resource        string
		bucket          func(storage.Bucket) storage.Bucket
		reason, failure string
	}{
		"too many crashes":     {"podcrashes", endless, "it has too many crash records", ""},
		"too many for groups":  {"crashgroups", endless, "it has too many crash records", "namespace bank: there are too many crash records"},
		"too slow for groups":  {"crashgroups", hanging, "it takes too long", "timed out"},
		"too slow for crashes": {"podcrashes", hanging, "it takes too long", "timed out"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *simulation) {
				s.record("bank", "web-0", 1, pending)
				s.record("shop", "web-0", 1, pending)
				s.bucket.Bucket = c.bucket(s.bucket.Bucket)
				r := s.replica()[c.resource]
				got, warned, err := s.listWith(r, "partial=true")
				required.NoError(t, err)
				if !slices.Equal(got, []string{"shop"}) {
					t.Errorf("the partial list has objects in %q, want one in shop", got)
				}
				if want := "skipped namespace bank: " + c.reason; len(warned) != 1 || !strings.HasPrefix(warned[0], want) {
					t.Errorf("got the warnings %q, want %q", warned, want)
				}
				if c.failure == "" { // a complete list of crashes continues in the next page
					return
				}
				if _, _, err := s.listWith(r, ""); err == nil || !strings.Contains(err.Error(), c.failure) {
					t.Errorf("a complete list returns the error %v, want %q", err, c.failure)
				}
			})
		})
	}
}

func TestReadsOfOneNamespaceDoNotDelayAnother(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		own := s.record("shop", "web-0", 1, pending)
		var others []storage.Key
		for i := range 100 {
			others = append(others, s.record("bank", "web-0", i, pending))
		}
		crashes := storage.NewCrashes(hangingBank{s.bucket.Bucket})
		read := func(ctx context.Context, k storage.Key) error {
			record := storage.CrashKey{Namespace: k.Namespace, Owner: k.Namespace + "-1", ID: k.ID, PodHash: storage.HashPod(k.Pod)}
			_, err := crashes.Read(ctx, storage.Object{Key: record.Record()})
			return err
		}
		for _, k := range others {
			go func() { _ = read(t.Context(), k) }()
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := read(ctx, own); err != nil {
			t.Errorf("while 100 reads of another namespace hang: got %v, want the record", err)
		}
	})
}
