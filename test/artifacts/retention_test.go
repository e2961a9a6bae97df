// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// retentionFile returns a values file with the value retention.namespaces.
func retentionFile(t *testing.T, namespaces string) string {
	t.Helper()
	values := filepath.Join(t.TempDir(), "values.yaml")
	if err := os.WriteFile(values, []byte("retention:\n  namespaces: "+namespaces+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return values
}

// gcPolicy renders the file for --config of gc with the value retention.namespaces. It returns the
// error of Helm instead, if there is one.
func gcPolicy(t *testing.T, namespaces string) string {
	t.Helper()
	out, err := helm(t, "template", chart, "--set=store.url=s3://coredumps,image.registry=registry.example.com",
		"--show-only=templates/config.yaml", "--values="+retentionFile(t, namespaces)).CombinedOutput()
	if err != nil {
		return string(out)
	}
	return get[*corev1.ConfigMap](t, decode(t, out), "coredump-gc-policy").Data["gc-policy.yaml"]
}

// Helm replaces names without quotes before it renders the chart.
func TestRetentionOfNamespaceAppliesToNameAsWritten(t *testing.T) {
	t.Parallel()
	policy := gcPolicy(t, `{shop: {}, "no": {}, "1e3": {}, 2026-12-23: {}, _unknown: {}, '"1000"': {}, '"true"': {}}`)
	for _, name := range []string{"shop", `"no"`, `"1e3"`, `"2026-12-23"`, "_unknown", `"1000"`, `"true"`} {
		if !strings.Contains(policy, "  "+name+":") {
			t.Errorf("no %s in\n%s", name, policy)
		}
	}
	for name, want := range map[string]string{
		"no": "put the name in quotes", "on": "put the name in quotes", "y": "put the name in quotes",
		"12e8": "here as 1.2e+09", "1.5": "put the name in quotes",
	} {
		if got := gcPolicy(t, "{"+name+": {maxAge: 90d}}"); !strings.Contains(got, want) {
			t.Errorf("%s: no %q in\n%s", name, want, got)
		}
	}
}

// Release 3dd5ff1 accepted "1000", which a template cannot distinguish from 1e3 without quotes.
func TestRetentionOfNumberAppliesWithWarning(t *testing.T) {
	t.Parallel()
	const namespaces = `{"1000": {maxAge: 90d}, 007: {}, '"8"': {}}`
	if got, want := gcPolicy(t, namespaces), "  \"1000\":\n    maxAge: 90d\n"; !strings.Contains(got, want) {
		t.Errorf("no %q in\n%s", want, got)
	}
	out, err := helm(t, "install", "coredump", chart, "--dry-run=client", "--values="+retentionFile(t, namespaces),
		"--set=image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=tls").CombinedOutput()
	_, notes, _ := strings.Cut(string(out), "NOTES:")
	for name, want := range map[string]bool{"1000": true, "7": true, "8": false} {
		if err != nil || strings.Contains(notes, "has limits for the namespace "+name+".") != want {
			t.Errorf("want a warning for %s: %t, got %v\n%s", name, want, err, notes)
		}
	}
}

// gc would reject these values in each run.
func TestChartRejectsRetentionThatGCRejects(t *testing.T) {
	long := strings.Repeat("a", 64)
	all := gcPolicy(t, `{Payments: {}, a_b: {}, `+long+`: {}, a: {maxAge: }, b: {maxAge: ""},
    e: {maxAge: true}, f: {hold: "true"}, h: {maxBytes: 010000000}}
  maxAge: null`)
	for _, want := range []string{"'Payments'", "'a_b'", "'" + long + "'", "/a/maxAge'", "/b/maxAge'",
		"/e/maxAge'", "/f/hold'", "/h/maxBytes'", "missing property 'maxAge'"} {
		if !strings.Contains(all, want) {
			t.Errorf("no %q in\n%s", want, all)
		}
	}
	for limit, want := range map[string]string{
		"keepLast: 21":    "must not exceed maxPerContainer, which is 20",
		"maxAge: 999999d": "a.maxAge 999999d: must be from 1h to 292y",
		"maxAge: 1y6m":    "m means minutes",
		"maxBytes: 500Ki": "a.maxBytes 500Ki: must be at least 1Mi",
		"maxBytes: 0.5Mi": "must be at least 1Mi",
	} {
		if got := gcPolicy(t, "{a: {"+limit+"}}"); !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

func TestChartAcceptsRetentionOfGC(t *testing.T) {
	t.Parallel()
	for _, namespaces := range []string{"{}", `{a: {maxAge: 0, maxBytes: 0}, b: {maxAge: 1d12h, maxBytes: 1.5Gi, keepLast: 20},
    c: {maxAge: "0", maxBytes: "0", keepLast: 30, maxPerContainer: 0}, d: {maxAge: 30d}, e: {maxAge: 36h}, f: {maxAge: 2w}, g: {maxAge: 1.5d}, h: {maxAge: 1y}}`} {
		if got := gcPolicy(t, namespaces); !strings.HasPrefix(got, "namespaces:") {
			t.Errorf("policy for %s = %q, want it to begin with namespaces:", namespaces, got)
		}
	}
	if got := gcPolicy(t, ""); strings.TrimSpace(got) != "namespaces: {}" {
		t.Errorf("policy for null = %q, want no namespaces", got)
	}
	if args := pod(t, render(t, "--set=retention.maxAge=1d12h"), "gc").Spec.Containers[0].Args; !slices.Contains(args, "--max-age=1d12h") {
		t.Errorf("gc runs with %q", args)
	}
}

func TestCopyOfTheDefaultValuesKeepsAHold(t *testing.T) {
	t.Parallel()
	defaults := "--values=" + filepath.Join(chart, "values.yaml")
	for _, args := range [][]string{
		{"--values=" + retentionFile(t, "{pay: {maxAge: 90d}}"), defaults},
		{defaults, "--set=retention.namespaces.pay.maxAge=90d"},
	} {
		got := get[*corev1.ConfigMap](t, render(t, args...), "coredump-gc-policy").Data["gc-policy.yaml"]
		if want := "  pay:\n    maxAge: 90d"; !strings.Contains(got, want) {
			t.Errorf("policy with %q = %q, want it to contain %q", args, got, want)
		}
	}
}

// After an upgrade with --reuse-values, the value is missing, and gc uses its default.
func TestMaxCrashAgeIsOptional(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{"0": "--max-crash-age=0", "90d": "--max-crash-age=90d"} {
		all := render(t, "--set=store.url=s3://coredumps,image.registry=registry.example.com,retention.maxCrashAge="+value)
		got := ""
		for _, arg := range pod(t, all, "gc").Spec.Containers[0].Args {
			if strings.HasPrefix(arg, "--max-crash-age") {
				got = arg
			}
		}
		if got != want {
			t.Errorf("%s: gc has the argument %q, want %q", value, got, want)
		}
	}
}
