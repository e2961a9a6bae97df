// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stacktrace

import (
	"strings"
	"testing"
)

func FuzzSourceNameOmitsTheQuery(f *testing.F) {
	for _, name := range []string{"https://user:password@host/a.js#b", "/app/a.js", "data:text/javascript,1", "://@?"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if got := SourceName(name + "?token=SECRET"); strings.Count(got, "SECRET") > strings.Count(name, "SECRET") {
			t.Errorf("SourceName = %q, want it without the query", got)
		}
	})
}
