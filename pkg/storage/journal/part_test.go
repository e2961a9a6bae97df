// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"maps"
	"slices"
	"testing"

	"example.io/coredump/test/required"
)

// The crashes of another tenant must neither fill the memory of a watch nor cause it to list again.
func TestViewOfNamespaceTakesOnlyItsRecordsFromJournals(t *testing.T) {
	f := newFixture(t)
	_, _, err := f.index.View(t.Context(), "shop", Checked)
	required.NoError(t, err)
	w := NewWriter(f.store)
	var all []string
	for _, namespace := range []string{"shop", "shop-2", "bank"} {
		k := crashKey(0)
		k.Namespace = namespace
		f.put(w, k.Record(), "{}")
		all = append(all, k.Record())
	}
	f.expect("for all namespaces", all...)

	view, version, err := f.index.View(t.Context(), "shop", Checked)
	required.NoError(t, err)
	var got []string
	for obj := range view.List(t.Context(), "", "") {
		got = append(got, obj.Key)
	}
	if !slices.Equal(got, all[:1]) {
		t.Errorf("the view of shop contains %q, want only %q", got, all[0])
	}
	if want := map[string]int{"shop": 1}; !maps.Equal(version.Added, want) {
		t.Errorf("journals have added the records %v to the view of shop, want %v", version.Added, want)
	}
}
