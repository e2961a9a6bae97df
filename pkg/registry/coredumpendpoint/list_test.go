// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package coredumpendpoint

import (
	"context"
	"fmt"
	"iter"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/runtime"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/access"
	"example.io/coredump/pkg/registry/generic"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/budget"
)

// pods contains one dump for each of the given number of pods.
type pods struct {
	generic.Reader[v1alpha1.CoreDump]
	n int
}

func (p pods) WithBucket(storage.Bucket) pods { return p }

func (p pods) ListUpTo(context.Context, storage.Scope, string, int) iter.Seq2[storage.ListedDump, error] {
	return func(yield func(storage.ListedDump, error) bool) {
		for i := range p.n {
			k := storage.Key{Namespace: "shop", Pod: fmt.Sprintf("web-%06d", i), Container: "app",
				ID: storage.NewID(begin, "shop")}
			if !yield(storage.ListedDump{Key: k, Record: storage.PartialRecord(k), Object: storage.Object{Key: k.Record(), Size: 1000}}, nil) {
				return
			}
		}
	}
}

func TestListRejectsTooManyEndpoints(t *testing.T) {
	list := func(n int, limit int64, version string) (runtime.Object, error) {
		store := generic.NewStore[v1alpha1.CoreDump](pods{n: n}, nil, access.NewChecker(nil, nil, nil, nil), time.Second, time.Now, budget.New(3<<20))
		return NewREST(store).List(t.Context(), &metainternalversion.ListOptions{Limit: limit, ResourceVersion: version})
	}
	if _, err := list(100, 0, ""); err != nil {
		t.Errorf("100 pods: %v", err)
	}
	if _, err := list(10_000, 0, ""); !apierrors.IsRequestEntityTooLargeError(err) {
		t.Errorf("10000 pods in 3 MiB: got %v, want 413", err)
	}
	if _, err := list(10_000, 500, ""); err != nil {
		t.Errorf("500 of 10000 pods: %v", err)
	}
	got, err := list(10_000, 500, "0") // like informers, which need the whole list if possible
	if err != nil {
		t.Fatal(err)
	}
	if page := got.(*v1alpha1.CoreDumpEndpointList); len(page.Items) < 1000 || page.Continue == "" {
		t.Errorf("%d of 10000 pods, continue=%q", len(page.Items), page.Continue)
	}
}
