// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A rule for a package that was moved would check nothing.
func TestRulesNameExistingPackages(t *testing.T) {
	for _, r := range rules {
		patterns := slices.Concat(r.packages, r.except)
		for _, imported := range slices.Concat(r.forbidden, r.allowed) {
			if strings.HasPrefix(imported, "./") {
				patterns = append(patterns, imported)
			}
		}
		for _, pattern := range patterns {
			if _, err := os.Stat(filepath.Join("../..", strings.TrimSuffix(pattern, "..."))); err != nil {
				t.Errorf("the rule %q names %s, want an existing directory: %v", r.because, pattern, err)
			}
		}
	}
}

func TestEachRuleFindsAViolation(t *testing.T) {
	example := strings.NewReplacer("...", "example")
	for _, r := range rules {
		pkg := example.Replace(r.packages[0])
		imported := example.Replace(r.forbidden[0])
		if got := r.violation(pkg, []string{"fmt", imported}); got != imported {
			t.Errorf("the rule %q finds %q in %s, want %s", r.because, got, pkg, imported)
		}
	}
}

func TestOnlyTheRootImportsCommands(t *testing.T) {
	const root = "pkg/plugin/commands"
	for _, c := range []struct {
		pkg, imported string
		allowed       bool
	}{
		{"cmd/kubectl-coredump", root, true},
		{root, root + "/debug", true},
		{root + "/compare", root + "/debug", true},
		{root + "/snapshot", root + "/info", true},
		{root + "/compare", root + "/info", false},
		{root + "/debug", root + "/download", false},
		{"pkg/plugin/pages", root + "/info", false},
		{"cmd/gc/app", root, false},
	} {
		breaks := func(r rule) bool { return r.violation(c.pkg, []string{module + c.imported}) != "" }
		if allowed := !slices.ContainsFunc(rules, breaks); allowed != c.allowed {
			t.Errorf("%s may import %s: %t, want %t", c.pkg, c.imported, allowed, c.allowed)
		}
	}
}

func TestFoldersImportOnlyLowerLayers(t *testing.T) {
	for _, c := range []struct {
		pkg, imported string
		allowed       bool
	}{
		{"pkg/node/pipeline", "pkg/storage", true},
		{"pkg/storage/history", "pkg/crash/crashgroup", true},
		{"pkg/plugin/pages", "pkg/registry/download", false},
		{"pkg/retention", "pkg/node/spool", false},
		{"pkg/crash", "pkg/storage", false},
		{"pkg/util/words", "pkg/corefile", false},
	} {
		broken := slices.ContainsFunc(folderRules(), func(r rule) bool { return r.violation(c.pkg, []string{module + c.imported}) != "" })
		if broken == c.allowed {
			t.Errorf("%s may import %s: %t, want %t", c.pkg, c.imported, !broken, c.allowed)
		}
	}
}

func TestRulesOfTheNode(t *testing.T) {
	for _, c := range []struct {
		pkg, imported string
		allowed       bool
	}{
		{"pkg/node/dumpdir", "pkg/stacktrace/logline", false},
		{"pkg/node/dumpdir", "pkg/crash/optout", true},
		{"pkg/node/upload", "pkg/node/pod/exits", false},
		{"pkg/node/upload", "pkg/crash/eventtext", true},
		{"pkg/registry/download", "pkg/crash", false},
		{"pkg/node/corequeue", "pkg/crash", true},
		{"pkg/node/setup", "pkg/node/pipeline", false},
		{"cmd/nodehandler/importer", "pkg/node/pipeline", false},
		{"cmd/nodehandler/app", "pkg/node/pipeline", true},
	} {
		imported := []string{module + c.imported}
		broken := slices.ContainsFunc(rules, func(r rule) bool { return r.violation(c.pkg, imported) != "" })
		if broken == c.allowed {
			t.Errorf("%s may import %s: %t, want %t", c.pkg, c.imported, !broken, c.allowed)
		}
	}
}
