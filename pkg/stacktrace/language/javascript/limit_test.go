// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package javascript

import (
	"strings"
	"testing"
)

func FuzzHeapLimit(f *testing.F) {
	known := map[string]int64{
		"node|app.js|HOME=/":                                                              0,
		"node|--max_old_space_size=100|app.js":                                            100,
		"node|app.js|NODE_OPTIONS=-r x --max-old-space-size=200":                          200,
		"node|--max-old-space-size=100|app.js|NODE_OPTIONS=--max-old-space-size=200":      100,
		"node|app.js|--max-old-space-size=100":                                            0,
		"node|-r|x|--max-old-space-size=100|app.js|NODE_OPTIONS=--max-old-space-size=200": 0,
		"node|--max-old-space-size-percentage=50|--max-old-space-size=100|app.js":         0,
	}
	for started := range known {
		f.Add(started)
	}
	f.Fuzz(func(t *testing.T, started string) {
		got := heapLimit(strings.Split(started, "|"))
		if want, found := known[started]; found && got != want<<20 {
			t.Errorf("heapLimit(%q) = %d, want %d MiB", started, got, want)
		}
		if got < 0 {
			t.Errorf("heapLimit(%q) = %d, want no negative size", started, got)
		}
	})
}
