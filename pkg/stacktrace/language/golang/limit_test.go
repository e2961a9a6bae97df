// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import "testing"

func FuzzMemoryLimit(f *testing.F) {
	known := map[string]int64{"268435456": 256 << 20, "7B": 7, "2GiB": 2 << 30, "off": 0, "1Gi": 0, "-1": 0, "9999999TiB": 0}
	for value := range known {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		got := memoryLimit([]string{"server", "8080", "GOMEMLIMIT=" + value})
		if want, found := known[value]; found && got != want {
			t.Errorf("memoryLimit of %q = %d, want %d", value, got, want)
		}
		if got < 0 || got > maxHeap {
			t.Errorf("memoryLimit of %q = %d, want a size up to %d", value, got, int64(maxHeap))
		}
	})
}
