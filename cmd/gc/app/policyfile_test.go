// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
)

// policyFile writes a file for --config and returns the flag.
func policyFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "policy.yaml")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return "--config=" + path
}

// YAML reads these names as false, true and numbers.
func TestLimitsApplyToNamespaceAsWritten(t *testing.T) {
	for key, namespace := range map[string]string{
		"no": "no", "off": "off", "n": "n", "on": "on", "y": "y", "yes": "yes", "1e3": "1e3", "007": "007", "0x10": "0x10", "2026-12-23": "2026-12-23", "inf": "inf",
		`"true"`: "true", "'false'": "false", `"1000"`: "1000", `"null"`: "null", "!!str 7": "7",
	} {
		t.Run(namespace, func(t *testing.T) {
			e := newEnvironment(t)
			e.dump(namespace+"/pod/main", 40*day, 10)
			e.want(e.run("--max-age=30d", policyFile(t, "namespaces:\n  "+key+": {maxAge: 90d}\n")), exitDone, "pod")
		})
	}
}

func TestAmbiguousPolicyFileRemovesNothing(t *testing.T) {
	for content, want := range map[string]string{
		"namespaces: {null: {maxAge: 90d}}":                                 `put the name in quotes: "null"`,
		"namespaces: {a: {maxAge: 90d}, a: {maxAge: 1d}}":                   `"a" already defined`,
		"namespaces: {a: {maxAge: 90d, maxage: 1d}}":                        "maxAge is set twice",
		"namespaces: {a: {maxAge: 90d, maxAge: 1d}}":                        `"maxAge" already defined`,
		`namespaces: {a: {maxAge: ""}}`:                                     "must be a duration",
		"namespaces: {a: {maxBytes: .inf}}":                                 `".inf": must be`,
		"namespaces: {a: {maxAge: [90d]}}":                                  "must be a duration",
		"namespaces: {a: {maxDays: 90}}":                                    `unknown field "maxDays", must be one of: maxAge, keepLast`,
		"namespaces: {a: 90d}":                                              "must be a mapping",
		"namespaces: {a: {maxAge: }}":                                       "a.maxAge has no value; remove the field, or write 0",
		"namespaces: {b: {maxAge: 90d}}\n---\nnamespaces: {a: {maxAge: 0}}": "has several YAML documents",
		"namespaces: {}\n---\n{":                                            "has several YAML documents",
		"namespaces: [a]":                                                   "must be a mapping",
		"namespaces: {Payments: {maxAge: 90d}}":                             `"Payments": must be the name of a namespace`,
		"namespaces:\na: {maxAge: 90d}":                                     `unknown field "a"`,
		"namespaces:\n  a:\n  maxAge: 90d":                                  `"maxAge": must be the name of a namespace`,
		"namespaces: {a: {keepLast: 1.5}}":                                  "must be a whole number",
		"namespaces: {a: {maxBytes: 500}}":                                  "must be at least 1Mi",
		"namespaces: {a: {maxBytes: 500m}}":                                 "must be ",
		"namespaces: {a: {maxBytes: 90d}}":                                  "must be ",
		"namespaces: {a: {maxAge: 90Gi}}":                                   "must be a duration",
		"namespaces: {a: {maxAge: 90}}":                                     "must be a duration",
		"namespaces: {a: {maxAge: 1y6m}}":                                   "m means minutes",
		"namespaces: {a: {maxAge: 90D}}":                                    "must be a duration",
		"namespaces: {a: &a {<<: *a}}":                                      "contains itself",
		"namespaces: {a: {maxAge: 90d}":                                     "--config ",
		"namespaces: {" + strings.Repeat("a", 64) + ": {maxAge: 90d}}":      "at most 63 characters",
		"namespaces: {a: {maxAge: 90d}}\nnamespaces: {b: {maxAge: 90d}}}":   "--config ",
	} {
		e := newEnvironment(t)
		e.dump("a/pod/main", 40*day, 10)
		e.want(e.run("--max-age=30d", policyFile(t, content)), exitUsage, "pod")
		e.contains(e.out, want)
	}
}

func TestLimitsForNamespacesWithoutDumpsAreLogged(t *testing.T) {
	e := newEnvironment(t)
	e.dump("payments/pod/main", day, 10)
	e.want(e.run(policyFile(t, "namespaces: {payment: {maxAge: 90d}, payments: {maxAge: 90d}}")), exitDone, "pod")
	e.contains(e.log, `have no dumps; check their names" namespaces=["payment"]`)
}

func TestPolicyFileAcceptsFormsOfYAML(t *testing.T) {
	long := retention.Limits{MaxAge: 90 * day, KeepLast: 10}
	for content, want := range map[string]map[string]retention.Limits{
		"":                                    nil,
		"# only a comment":                    nil,
		`namespaces: {a: {keepLast: "4"}}`:    {"a": {MaxAge: day, KeepLast: 4}},
		"namespaces:":                         {},
		"---\nnamespaces: {}\n---\n":          {},
		"Namespaces: {a: {maxage: 90d}}":      {"a": {MaxAge: 90 * day, KeepLast: 3}},
		"namespaces: {a: , b: {keepLast: 1}}": {"a": {MaxAge: day, KeepLast: 3}, "b": {MaxAge: day, KeepLast: 1}},
		"\ufeffnamespaces:\r\n  a: &long {maxAge: 90d, keepLast: 010}\r\n  b: *long\r\n  c: {<<: *long, maxAge: \"0\"}\r\n": {"a": long, "b": long, "c": {KeepLast: 10}},
		"namespaces: {a: {maxAge: 0, maxBytes: 010000000}}":                                                                 {"a": {KeepLast: 3, MaxBytes: 10_000_000}},
	} {
		var p problems
		if got := p.parseNamespaceLimits("", []byte(content), retention.Limits{MaxAge: day, KeepLast: 3}).limits; len(p.errors) > 0 || !maps.Equal(got, want) {
			t.Errorf("%s: got %v, %v; want %v", content, got, p, want)
		}
	}
}

func FuzzPolicyFile(f *testing.F) {
	f.Add([]byte("namespaces: {a: {maxAge: 90d, keepLast: 3, maxPerContainer: 5, maxBytes: 1Gi}}"))
	f.Add([]byte("namespaces: {a: {maxAge: \"0\"}}"))
	f.Add([]byte("namespaces: []"))
	f.Add([]byte("namespaces: {_unknown: {}}"))
	f.Add([]byte("namespaces: {a: &a {keepLast: 1}, b: {<<: *a}, ? no : *a}"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var p problems
		for ns, l := range p.parseNamespaceLimits("", data, retention.Limits{}).limits {
			if !storage.ValidNamespace(ns) && ns != storage.UnknownNamespace {
				t.Errorf("namespace %q", ns)
			}
			if len(p.errors) == 0 && (l.MaxAge < 0 || l.MaxAge > 0 && l.MaxAge < time.Hour || l.KeepLast < 0 || l.MaxPerContainer < 0 || l.MaxBytes < 0) {
				t.Errorf("limits %+v", l)
			}
		}
	})
}

// runWithPolicy runs gc with a file for --config. The flags can replace --max-age=30d.
func (e *environment) runWithPolicy(content string, flags ...string) int {
	e.t.Helper()
	return e.run(append([]string{"--max-age=30d", policyFile(e.t, content)}, flags...)...)
}
