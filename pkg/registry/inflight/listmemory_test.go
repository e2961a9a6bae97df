// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package inflight

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/endpoints/request"
)

func TestMemoryOfConcurrentListsIsLimited(t *testing.T) {
	m := NewListMemory(100 * pageBytes)
	first, end := context.WithCancel(t.Context())
	a := m.Begin(first)
	b := m.Begin(t.Context())
	for range 6 {
		if err := a.Reserve(10 * pageBytes); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.Reserve(50 * pageBytes); !apierrors.IsTooManyRequests(err) {
		t.Errorf("110 of 100 MiB: %v", err)
	}
	if err := b.Reserve(40 * pageBytes); err != nil {
		t.Errorf("100 of 100 MiB: %v", err)
	}
	pages, endPages := context.WithCancel(t.Context())
	for i := range pageReserve / pageBytes {
		c := m.Begin(request.WithNamespace(pages, fmt.Sprint("shop-", i)))
		for range 500 {
			if err := c.Reserve(pageBytes / 500); err != nil {
				t.Fatalf("a page: %v", err)
			}
		}
		if err := c.Reserve(pageBytes); !apierrors.IsTooManyRequests(err) {
			t.Errorf("more than a page: %v", err)
		}
	}
	if err := m.Begin(request.WithNamespace(pages, "one-more")).Reserve(pageBytes); !apierrors.IsTooManyRequests(err) {
		t.Errorf("a page beyond the reserve: %v", err)
	}
	endPages()
	if err := a.Reserve(50 * pageBytes); !apierrors.IsRequestEntityTooLargeError(err) {
		t.Errorf("one list of 110 MiB: %v", err)
	}
	end()
	for b.Reserve(20*pageBytes) != nil && t.Context().Err() == nil { // the memory is released asynchronously
		runtime.Gosched()
	}
	if err := a.Reserve(1 * pageBytes); !errors.Is(err, context.Canceled) {
		t.Errorf("after the end of the request: %v", err)
	}
}

func TestListsOfOneNamespaceDoNotBlockOthers(t *testing.T) {
	m := NewListMemory(10 * pageBytes)
	bank := request.WithNamespace(t.Context(), "bank")
	shop := request.WithNamespace(t.Context(), "shop")
	n := 0
	for n < 100 && m.Begin(bank).Reserve(pageBytes) == nil {
		n++
	}
	if n < 10 || n == 100 {
		t.Errorf("%d lists in one namespace, want about 10", n)
	}
	if err := m.Begin(shop).Reserve(pageBytes); err != nil {
		t.Errorf("a page of another namespace: %v", err)
	}
}
