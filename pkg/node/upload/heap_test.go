// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestSearchDelaysOnlyItsOwnRecordAndEndsAtShutdown(t *testing.T) {
	var bodyBegun atomic.Bool
	r := start(t, func(o *Options, b *storagetest.Faulty) {
		b.Before = func(_ storagetest.Op, key string) error {
			bodyBegun.CompareAndSwap(false, strings.HasSuffix(key, ".zst"))
			return nil
		}
		o.Workers = 1
		o.Grace = 2 * testTimeout
	})
	searching := make(chan struct{})
	java := &fakeDump{pod: "java", data: []byte("JAVA PROFILE"), findHeap: func(ctx context.Context) *v1alpha1.CrashSummary {
		close(searching)
		<-ctx.Done()
		return &v1alpha1.CrashSummary{Heap: &v1alpha1.HeapProfile{JavaDump: &v1alpha1.JavaDump{Incomplete: true}}}
	}}
	r.Offer(java)
	<-searching
	if !bodyBegun.Load() {
		t.Error("the search began before the upload, want it after the body")
	}
	other := newDump("other")
	r.Offer(other)
	eventually(t, "another dump is uploaded during the search", other.removed)
	if record := r.stored(t)["java"]; record != nil {
		t.Errorf("during the search, the store has the record %v, want none yet", record)
	}
	go r.stop()
	eventually(t, "the shutdown has ended the search", java.removed)
	if s := r.stored(t)["java"].Status.Summary; s == nil || s.Heap == nil || !s.Heap.JavaDump.Incomplete || s.Group != nil {
		t.Errorf("the summary is %+v, want the result of the search, and no group", s)
	}
}
