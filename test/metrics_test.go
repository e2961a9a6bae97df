// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
)

// declarations match the names of metrics in the source code.
var declarations = []struct {
	pattern *regexp.Regexp
	prefix  string
}{
	{regexp.MustCompile(`(?:Name:\s+|NewDesc\()"(coredump_[a-z_]*[a-z])"`), ""},
	{regexp.MustCompile(`(?m)^[^/\n]*metrics\.(?:Counters?|Gauges?|Histograms)\("([a-z_]+)"`), "coredump_nodehandler_"},
	{regexp.MustCompile(`gauge(?:ByRule)?\("([a-z_]+)"`), "coredump_gc_"},
	{regexp.MustCompile(`writeGauge\(w, "([a-z_]+)"`), ""},
}

func TestDocumentationListsAllMetrics(t *testing.T) {
	metrics := sets.New[string]()
	for _, dir := range []string{"../pkg", "../cmd"} {
		err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, d := range declarations {
				for _, m := range d.pattern.FindAllSubmatch(source, -1) {
					metrics.Insert(d.prefix + string(m[1]))
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	document, err := os.ReadFile("../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	named := sets.New(regexp.MustCompile(`coredump_(?:nodehandler|apiserver|gc|notify)_[a-z_]+`).FindAllString(string(document), -1)...)
	for name := range metrics.Difference(named) {
		t.Errorf("docs/reference/metrics.md does not describe %s", name)
	}
	for name := range named.Difference(metrics) {
		t.Errorf("docs/reference/metrics.md describes %s, which no program declares", name)
	}
}
