// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stacktrace

import (
	"strings"
	"testing"
)

// The names of files determine the groups of crashes.
func TestSourceNameKeepsOrdinaryNames(t *testing.T) {
	for _, name := range []string{
		"", "data", "data/load.py", "/src/C#/Shop.cs", "/app/why?.rb", "/app/year=2026/job.py", "node:internal/timers",
		"<frozen importlib._bootstrap>", "example.com/shop@v1.2.0/cart.go", "webpack://@shop/cart/./total.js",
		"file:///app/node_modules/@shop/cart/index.js", "https://example.com:8443/cart@1.2/index.js",
	} {
		if got := SourceName(name); got != name {
			t.Errorf("SourceName(%q) = %q, want no change", name, got)
		}
	}
}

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

func TestSourceNameOmitsAQueryWithoutAValue(t *testing.T) {
	if got := SourceName("/app/a.js?SECRET"); got != "/app/a.js" {
		t.Errorf("SourceName = %q, want /app/a.js", got)
	}
}
