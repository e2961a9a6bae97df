// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command imports checks that the packages of this module depend only on what the rules in rules.go
// allow. Run it at the top of the repository:
//
//	go run ./hack/imports
//
// Most rules also apply to indirect dependencies, because those determine what a program contains.
// Linters such as depguard see only the imports of each file.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

const module = "example.io/coredump/"

func main() {
	list := exec.Command("go", "list", "-tags=integration", "-json=ImportPath,Imports,Deps", "./...")
	list.Stderr = os.Stderr
	listed, err := list.Output()
	if err != nil {
		fmt.Fprintln(os.Stderr, "imports: go list:", err)
		os.Exit(1)
	}
	failed := false
	for packages := json.NewDecoder(bytes.NewReader(listed)); packages.More(); {
		var p struct {
			ImportPath    string
			Imports, Deps []string
		}
		if err := packages.Decode(&p); err != nil {
			fmt.Fprintln(os.Stderr, "imports: read output of go list:", err)
			os.Exit(1)
		}
		for _, r := range rules {
			imported := p.Deps
			if r.directly {
				imported = p.Imports
			}
			if bad := r.violation(strings.TrimPrefix(p.ImportPath, module), imported); bad != "" {
				fmt.Printf("%s must not depend on %s: %s\n", p.ImportPath, bad, r.because)
				failed = true
			}
		}
	}
	if failed {
		os.Exit(1)
	}
}

// violation returns a forbidden package among those that pkg imports, or "".
func (r rule) violation(pkg string, imported []string) string {
	if !matchAny(r.packages, pkg) || matchAny(r.except, pkg) {
		return ""
	}
	for _, path := range imported {
		path = strings.Replace(path, module, "./", 1)
		if matchAny(r.forbidden, path) && !matchAny(r.allowed, path) {
			return path
		}
	}
	return ""
}

// matchAny reports whether a pattern matches the path. The pattern "x/..." matches x and all
// packages below it.
func matchAny(patterns []string, path string) bool {
	for _, p := range patterns {
		tree, isTree := strings.CutSuffix(p, "...")
		if path == p || isTree && strings.HasPrefix(path+"/", tree) {
			return true
		}
	}
	return false
}
