// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stacktrace

import "testing"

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
