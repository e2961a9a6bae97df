// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/hprof/hproftest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

func TestHeapDumpIsSearchedInTheSandbox(t *testing.T) {
	required.NotQuick(t, "it builds corestack")
	program := filepath.Join(t.TempDir(), "corestack")
	stacktest.Run(t, "go", "build", "-o", program, ".")
	search := func(content []byte) ([]byte, error) {
		name := filepath.Join(t.TempDir(), "core")
		must(t, os.WriteFile(name, content, 0o600))
		file, err := os.Open(name)
		must(t, err)
		defer file.Close()
		return corestack.Run(t.Context(), program, corestack.Source{Core: file, HPROF: true}, func() {})
	}
	out, err := search(hproftest.Leak(smallDump))
	must(t, err)
	var got stacktrace.JavaDump
	must(t, json.Unmarshal(out, &got))
	if len(got.Variables) != 1 || got.Variables[0] != (stacktrace.HeapVariable{Name: "Shop.CACHE", Type: "byte[]", Bytes: smallDump + 16}) {
		t.Errorf("corestack --hprof printed %s, want all bytes in Shop.CACHE", out)
	}
	if out, err := search(hproftest.Leak(1000)[:500]); err == nil || !strings.Contains(err.Error(), "truncated") {
		t.Errorf("for a truncated dump, corestack --hprof printed %s, %v; want an error that says so", out, err)
	}
}
