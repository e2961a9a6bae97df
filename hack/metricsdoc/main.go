// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command metricsdoc prints docs/reference/metrics.md from the declarations of the metrics below
// cmd and pkg. It reads the source code, because a program reports a metric with labels only after
// its first value. test/metrics_test.go checks that none is missing.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	metrics := map[string]metric{}
	for _, dir := range []string{"cmd", "pkg"} {
		if err := collect(dir, metrics); err != nil {
			fmt.Fprintln(os.Stderr, "metricsdoc:", err)
			os.Exit(1)
		}
	}
	fmt.Print("# Metrics\n\n<!-- Generated from the help texts of the metrics. Change them and run \"make update-docs\". -->\n")
	fmt.Print("\nPrometheus gets the metrics of gc only if gc runs with [`--push-gateway` or\n" +
		"`--metrics-textfile`](chart.md#your-own-prometheus).\n")
	section := ""
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		if program := strings.Split(name, "_")[1]; program != section {
			section = program
			fmt.Printf("\n## %s\n\n| metric | type | labels | description |\n|---|---|---|---|\n", program)
		}
		m := metrics[name]
		fmt.Printf("| `%s` | %s | %s | %s |\n", name, m.kind, strings.Join(m.labels, ", "), m.help)
	}
}

// collect adds the metrics of the Go files below dir.
func collect(dir string, metrics map[string]metric) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Name() == "testdata":
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			m, ok := declared(node)
			if !ok {
				continue
			}
			if m.help == "" {
				return fmt.Errorf("%s: the help of %s must consist of string literals", path, m.name)
			}
			metrics[m.name] = m
		}
		return nil
	})
}
