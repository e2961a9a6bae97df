// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package oomshapes

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/test/required"
)

const (
	steady   = `out of memory: 1\d\d of 160 MiB after steady growth.*`
	leak     = `grew steadily [^\n]*: a leak, or the limit is too low`
	spike    = `out of memory: .*suggests a spike`
	remember = `out of memory: \d+ of 160 MiB in main.remember.*` + leak
)

// explanations contains a pattern for each program in test/e2e/oom_test.go.
var explanations = map[string]string{
	"c-leak":         steady + leak,
	"c-spike":        spike,
	"tmpfs":          `out of memory: 1\d\d of 160 MiB in tmpfs or shared memory`,
	"go-leak":        remember,
	"go-after-index": remember,
	"go-no-profile":  steady + `import _ "net/http/pprof"`,
	"go-spike":       spike,
	"node-leak":      steady + "garbage alone",
	"node-spike":     spike,
	"python-leak":    `out of memory: 1\d\d of 1\d\d MiB in __main__.kept \(list of 1\d\d x bytes\).*` + leak,
	"python-spike":   spike,
	"python-index":   leak,
	"python-small":   `raise the limit of 64Mi`,
	"java-leak":      "grew steadily.*garbage alone",
	"java-spike":     spike,
	"java-garbage":   `heap of Java may grow to 20\d MiB.*with -Xmx\d+m`,
}

func TestRecordedCurvesAreExplainedByTheirShape(t *testing.T) {
	if files, _ := filepath.Glob("testdata/*.json"); len(files) != len(explanations) {
		t.Errorf("testdata has %d recordings, want one for each of the %d explanations", len(files), len(explanations))
	}
	for name, want := range explanations {
		t.Run(name, func(t *testing.T) {
			data, err := os.ReadFile("testdata/" + name + ".json")
			required.NoError(t, err)
			c := &v1alpha1.PodCrash{}
			required.NoError(t, json.Unmarshal(data, &c.Spec.Process))
			crash.SetExit(c, nil)
			memory.Set(c, nil)
			got := c.Status.Summary.Text + "\n" + strings.Join(memory.Explain(c).Lines(), "\n")
			if !regexp.MustCompile("(?s)" + want).MatchString(got) {
				t.Errorf("the explanation is\n%s\nwant a match of %s", got, want)
			}
		})
	}
}
