// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/test/required"
)

// featureFlags returns the flags of the four features of "recommended" that the values turn on.
func featureFlags(t *testing.T, values string) string {
	t.Helper()
	feature := regexp.MustCompile(`^--(capture-exit|store-modules|max-records-per-group)`)
	flags := slices.DeleteFunc(programArgs(t, render(t, "--set="+values)), func(arg string) bool { return !feature.MatchString(arg) })
	slices.Sort(flags)
	return strings.Join(flags, " ")
}

func TestRecommendedOverridesNoValue(t *testing.T) {
	const logs, exits, records, modules = "--capture-exit-logs ", "--capture-exits ", "--max-records-per-group=20 ", "--store-modules"
	for _, c := range []struct{ values, off, others string }{
		{"", "capture.exitLogs=false", exits + records + modules},
		{"", "capture.exits=false", logs + records + modules},
		{"", "capture.storeModules=false", logs + exits + records},
		{"", "retention.maxRecordsPerGroup=0", logs + exits + modules},
		{"capture.exits=true,retention.maxRecordsPerGroup=50,", "capture.exitLogs=false", exits + "--max-records-per-group=50 " + modules},
		{"capture.mode=none,", "capture.exitLogs=false", exits + records},
	} {
		t.Run(c.values+c.off, func(t *testing.T) {
			t.Parallel() // it mostly waits for Helm
			values := "image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=tls,recommended=true," + c.values + c.off
			out, err := helm(t, "template", chart, "--set="+values).CombinedOutput()
			refusal := regexp.MustCompile(`(?s)contradicts ` + c.off + `\..*--reset-then-reuse-values.*--set (\S+)`).FindSubmatch(out)
			if err == nil || refusal == nil {
				t.Fatalf("Helm returns %v, want a refusal with the value, the flag for upgrades and other values:\n%.1000s", err, out)
			}
			if got := featureFlags(t, values+","+string(refusal[1])); got != strings.TrimSpace(c.others) {
				t.Errorf("with the advice %s, the flags are %q, want %q", refusal[1], got, c.others)
			}
		})
	}
	for values, want := range map[string]string{
		"":                 "",
		"recommended=true": logs + exits + records + modules,
		// In these modes, "recommended" would not turn on what is off.
		"recommended=true,capture.mode=file,capture.exitLogs=false,retention.maxRecordsPerGroup=0": "",
		"recommended=true,capture.mode=none,capture.exits=false,capture.storeModules=false":        logs + exits + records,
	} {
		t.Run(values, func(t *testing.T) {
			t.Parallel()
			if got := featureFlags(t, values); got != strings.TrimSpace(want) {
				t.Errorf("the flags are %q, want %q", got, want)
			}
		})
	}
}

func TestDumpDirectoryFollowsMountsExceptInModeNone(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{
		"":                               true,
		"capture.mode=file":              true,
		"capture.mode=none":              false,
		"capture.mountPropagation=false": false,
		"capture.mode=none,capture.mountPropagation=true": true,
	} {
		mounts := pod(t, render(t, "--set="+values), "nodehandler").Spec.Containers[0].VolumeMounts
		if got := slices.ContainsFunc(mounts, func(m corev1.VolumeMount) bool { return m.MountPropagation != nil }); got != want {
			t.Errorf("with %q, a mount has a propagation: %t, want %t", values, got, want)
		}
	}
}

func TestPolicyOfGCIsValidWithAndWithoutItsExample(t *testing.T) {
	file, err := os.ReadFile("base/gc-policy.yaml")
	required.NoError(t, err)
	head, example, found := strings.Cut(string(file), "#\n")
	if !found {
		t.Fatalf("gc-policy.yaml has no example:\n%s", file)
	}
	for _, policy := range []string{string(file), head + strings.ReplaceAll(example, "# ", "")} {
		if err := gcError(t, policy); err != nil {
			t.Errorf("gc returns %v for this policy:\n%s", err, policy)
		}
	}
}
