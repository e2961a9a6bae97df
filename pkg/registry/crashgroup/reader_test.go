// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// teams contains all namespaces with the UID "uid", but the cluster is unknown.
type teams struct{}

func (teams) NamespaceUID(context.Context, string) (string, error) { return "", nil }

func (teams) NamespaceUIDs(context.Context) (func(string) (string, error), error) {
	return func(string) (string, error) { return "uid", nil }, nil
}

// Each namespace is read in time, but most of them wait for longer.
func TestListCountsFewNamespacesAtOnceAndSkipsNoneForWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var listed atomic.Int32
		b := &storagetest.Faulty{Bucket: &storagetest.Memory{}, Before: func(op storagetest.Op, key string) error {
			if op == storagetest.OpList && strings.HasPrefix(key, history.Prefix) {
				listed.Add(1)
			}
			if op == storagetest.OpOpen {
				time.Sleep(storage.SlowNamespace - time.Second)
			}
			return nil
		}}
		for i := range 64 {
			k := history.Key{Namespace: fmt.Sprint("team-", i), NamespaceUID: "uid", Number: 1}
			storagetest.Put(t, b, k.String(), []byte(`{"version":1}`))
		}
		time.AfterFunc(time.Second, func() {
			if read := b.Count(storagetest.OpOpen); listed.Load() != 64 || read != 16 {
				t.Errorf("%d namespaces are listed and %d are being read, want 64 and 16", listed.Load(), read)
			}
		})
		omit := &storage.Omissions{Partial: true, Skipped: func(namespace string, err error) {
			t.Errorf("the list has skipped %s (%v), want all namespaces", namespace, err)
		}}
		for _, err := range NewReader(storage.NewDumps(b), teams{}, time.Now).ListUpTo(t.Context(), storage.Scope{Omit: omit}, "", 0) {
			required.NoError(t, err)
		}
	})
}

func TestListOfAllNamespacesRequestsOnlyDumpsThatExist(t *testing.T) {
	var mu sync.Mutex
	var listed []string
	b := &storagetest.Faulty{Bucket: &storagetest.Memory{}, Before: func(op storagetest.Op, key string) error {
		mu.Lock()
		defer mu.Unlock()
		if op == storagetest.OpList && strings.HasPrefix(key, "team-") {
			listed = append(listed, key)
		}
		return nil
	}}
	k := history.Key{Namespace: "team-1", NamespaceUID: "uid", Number: 1}
	storagetest.Put(t, b, k.String(), []byte(`{"version":1}`))
	storagetest.Put(t, b, "team-2/pod/app/object", nil)
	for _, err := range NewReader(storage.NewDumps(b), teams{}, time.Now).ListUpTo(t.Context(), storage.Scope{}, "", 0) {
		required.NoError(t, err)
	}
	if !slices.Equal(listed, []string{"team-2/"}) {
		t.Errorf("the list has requested the dumps in %q, want only team-2/", listed)
	}
}
