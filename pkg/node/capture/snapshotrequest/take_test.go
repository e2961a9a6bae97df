// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshotrequest

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

func newSpool(t *testing.T) *spool.Spool {
	t.Helper()
	s, err := spool.Open(filepath.Join(t.TempDir(), "spool"))
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

var must = required.NoError

// If a program is killed during the copy, the request must not be repeated: the process may be the
// reason.
func TestRequestIsSavedBeforeTheCopy(t *testing.T) {
	s := newSpool(t)
	began := false
	copyProcess := func(context.Context, *capture.Snapshot) error {
		if state, err := Load(s, "uid"); err != nil || state.Value != "app,2" || state.Ended || !began {
			t.Errorf("%+v, %v, began %t", state, err, began)
		}
		return errors.New("the process has ended")
	}
	must(t, Take(t.Context(), s, &capture.Snapshot{PodUID: "uid", Value: "app,2"}, copyProcess, func() { began = true }))
	if state, err := Load(s, "uid"); err != nil || !state.Ended || state.Problem != "the process has ended" {
		t.Errorf("Load = %+v, %v; want an ended request with the error of the copy", state, err)
	}
	must(t, Prune(s, func(uid string) bool { return uid == "uid" }))
	if state, err := Load(s, "uid"); err != nil || !state.Ended {
		t.Errorf("after Prune: %+v, %v", state, err)
	}
	must(t, Prune(s, func(string) bool { return false }))
	if state, err := Load(s, "uid"); err != nil || state != (State{}) {
		t.Errorf("after the removal: %+v, %v", state, err)
	}
}

func TestFurtherSnapshotsMustWait(t *testing.T) {
	s := newSpool(t)
	for range maxSnapshots {
		release, ok, err := s.StepSlot("snapshot", maxSnapshots)
		must(t, err)
		if !ok {
			t.Fatal("no slot")
		}
		defer release()
	}
	err := Take(t.Context(), s, &capture.Snapshot{PodUID: "uid", Value: "app"}, nil, nil)
	if state, loadErr := Load(s, "uid"); !errors.Is(err, ErrBusy) || loadErr != nil || state != (State{}) {
		t.Errorf("Take = %v, Load = %+v, %v; want ErrBusy and no saved state", err, state, loadErr)
	}
}

// takeNested begins each snapshot while the previous ones run, and returns the results of Take.
func takeNested(ctx context.Context, s *spool.Spool, requests ...capture.Snapshot) []error {
	if len(requests) == 0 {
		return nil
	}
	rest := sync.OnceValue(func() []error { return takeNested(ctx, s, requests[1:]...) })
	err := Take(ctx, s, &requests[0], func(context.Context, *capture.Snapshot) error { rest(); return nil }, func() {})
	return append([]error{err}, rest()...)
}

func TestNamespaceGetsHalfOfTheSnapshots(t *testing.T) {
	var requests []capture.Snapshot
	for i, namespace := range []string{"a", "a", "a", "a", "b", "c"} {
		requests = append(requests, capture.Snapshot{Namespace: namespace, PodUID: strconv.Itoa(i)})
	}
	want := []error{nil, nil, ErrBusy, ErrBusy, nil, nil}
	if got := takeNested(t.Context(), newSpool(t), requests...); !slices.Equal(got, want) {
		t.Errorf("Take = %v, want %v", got, want)
	}
}

func TestEndOfASlowSnapshotDoesNotRepeatTheNextRequest(t *testing.T) {
	s := newSpool(t)
	takeNested(t.Context(), s, capture.Snapshot{PodUID: "uid", Value: "app,1"}, capture.Snapshot{PodUID: "uid", Value: "app,2"})
	if state, err := Load(s, "uid"); err != nil || state.Value != "app,2" {
		t.Errorf("Load = %+v, %v; want the state of app,2", state, err)
	}
}
