// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"maps"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/text"
)

func TestInvalidThreadNamesAreIgnored(t *testing.T) {
	got := text.ParseThreadNames([]byte("1 \"main\"\n\n2 worker\nx \"y\"\n3 \"" + strings.Repeat("a", 100) + "\"\n4 \"a\\nb\"\n5 \"cut"))
	want := map[int64]string{1: "main", 3: strings.Repeat("a", 61) + "...", 4: `a\nb`}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTitlesOfStacks(t *testing.T) {
	for want, s := range map[string]v1alpha1.ThreadStack{
		"Thread 7": {Count: 1, ThreadIDs: []int64{7}},
		"Threads 7 8 and 2 more, worker (waiting for data)": {Count: 4, ThreadIDs: []int64{7, 8}, Name: "worker", Activity: "waiting for data"},
		"Goroutine 1 (chan receive)":                        {Count: 1, ThreadIDs: []int64{1}, State: "chan receive"},
	} {
		if got := text.Threads(&s); got != want {
			t.Errorf("%q, must be %q", got, want)
		}
	}
}
