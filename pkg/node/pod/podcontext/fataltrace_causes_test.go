// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
)

// The file has the group and the text of each log. Run the test with E2E_UPDATE=1 to write it
// again. After a release, a group must not change.
func TestCausesOfSamples(t *testing.T) {
	t.Parallel()
	const path = "testdata/causes.txt"
	var results strings.Builder
	for _, s := range append(readSamples(t, "testdata/planted.tar.zst"), readSamples(t, "testdata/packaged.tar.zst")...) {
		if s.kind != "uncaught" {
			continue
		}
		trace, err := findTrace(t.Context(), bytes.NewReader(s.log), int64(len(s.log)), s.exit)
		must(t, err)
		c := &v1alpha1.PodCrash{}
		c.Spec.ContainerName = "app"
		c.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: 1}
		crash.SetExit(c, trace)
		summary := c.Status.Summary
		if planted := strings.Contains(strings.Join(summary.Trace, "\n"), "culprit"); planted && !strings.Contains(text.CrashedIn(summary), "culprit") {
			t.Errorf("%s crashed in %s, want the function culprit", s.name, text.CrashedIn(summary))
		}
		fmt.Fprintf(&results, "%-20s %.6s %s\n", s.name, crash.GroupSignature(c), summary.Text)
	}
	if os.Getenv("E2E_UPDATE") != "" {
		must(t, os.WriteFile(path, []byte(results.String()), 0o644))
	}
	want, err := os.ReadFile(path)
	must(t, err)
	if diff := cmp.Diff(string(want), results.String()); diff != "" {
		t.Errorf("the causes are not those in %s (-want +got):\n%s", path, diff)
	}
}
