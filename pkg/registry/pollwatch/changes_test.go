// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"testing"

	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
)

func TestNumberOfRecentChangesIsLimited(t *testing.T) {
	var c changes[v1alpha1.CoreDump]
	c.restart(1)
	for i := range listmeta.Fingerprint(3 * maxRecent) {
		c.add(&Batch[v1alpha1.CoreDump]{Changes: []Change[v1alpha1.CoreDump]{{Type: watch.Deleted}}[:i%2],
			fingerprint: i + 2}) // also batches without changes in the view
	}
	if c.count != maxRecent || len(c.batches) != maxRecent {
		t.Errorf("%d changes in %d batches", c.count, len(c.batches))
	}
	if want := listmeta.Fingerprint(2*maxRecent + 1); c.floor != want {
		t.Errorf("the changes begin at %v, want %v", c.floor, want)
	}
	if got, ok := c.since(options{version: "x", fingerprint: 3*maxRecent - 1}); !ok || len(got) != 2 {
		t.Errorf("%d batches, %v, want 2", len(got), ok)
	}
	if _, ok := c.since(options{version: "x", fingerprint: 2 * maxRecent}); ok {
		t.Error("found a batch that was deleted")
	}
}

// A pod can have records of more than 100 KiB.
func TestSizeOfRecentChangesIsLimited(t *testing.T) {
	var c changes[v1alpha1.CoreDump]
	for i := range listmeta.Fingerprint(maxRecent) {
		c.add(&Batch[v1alpha1.CoreDump]{Changes: []Change[v1alpha1.CoreDump]{{Object: storage.Object{Size: 128 << 10}}}, fingerprint: i + 1})
	}
	if want := maxBytes / (128 << 10); c.count != want || c.bytes > maxBytes {
		t.Errorf("%d changes of %d bytes, want %d", c.count, c.bytes, want)
	}
	if want := listmeta.Fingerprint(maxRecent - c.count); c.floor != want {
		t.Errorf("the changes begin at %v, want %v", c.floor, want)
	}
}
