// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"strings"
	"testing"
)

// notes returns what helm install prints for the values, on one line.
func notes(t *testing.T, values string) string {
	t.Helper()
	out, err := helm(t, "install", "coredump", chart, "--dry-run=client", "--no-hooks",
		"--set=image.registry=coredump.invalid,store.url=s3://coredumps,"+values).CombinedOutput()
	if err != nil {
		t.Fatalf("helm install with %s: %v\n%s", values, err, out)
	}
	_, text, _ := strings.Cut(string(out), "NOTES:")
	return strings.Join(strings.Fields(text), " ")
}

func TestNotesWarnOfAHeapLimitFarBelowTheMemoryLimit(t *testing.T) {
	t.Parallel()
	const former = "apiserver.env.GOMEMLIMIT=400MiB"
	for values, advice := range map[string]string{
		former: "",
		former + ",apiserver.resources.limits=null":             "",
		former + ",apiserver.resources.limits.memory=1Gi":       "apiserver.env.GOMEMLIMIT=off",
		former + ",apiserver.resources.limits.memory=2e9":       "apiserver.env.GOMEMLIMIT=off",
		"apiserver.resources.limits.memory=2Gi":                 "",
		"gc.resources.limits.memory=1Gi":                        "gc.env.GOMEMLIMIT=800MiB",
		"gc.resources.limits.memory=1Gi,gc.env.GOMEMLIMIT=1000": "gc.env.GOMEMLIMIT=800MiB",
	} {
		_, warning, _ := strings.Cut(notes(t, values), "Warning:")
		if (warning == "") != (advice == "") || !strings.HasSuffix(warning, advice) {
			t.Errorf("with %s, the warning is %q, want the advice %q", values, warning, advice)
		}
		if advice != "" && strings.Contains(notes(t, values+","+advice), "Warning:") {
			t.Errorf("with %s, the warning stays after its advice %s", values, advice)
		}
	}
}
