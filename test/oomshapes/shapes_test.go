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
	spike    = `out of memory.*suggests a spike`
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
	"java-garbage":   `heap of Java may grow to 20\d MiB.*does not fit into 256 MiB.*Lower the heap limit with -Xmx\d+m`,
}

func TestRecordedCurvesAreExplainedByTheirShape(t *testing.T) {
	if files, _ := filepath.Glob("testdata/*.json"); len(files) != len(explanations) {
		t.Errorf("testdata has %d recordings, want one for each of the %d explanations", len(files), len(explanations))
	}
	for name, want := range explanations {
		t.Run(name, func(t *testing.T) { check(t, "testdata/"+name+".json", want) })
	}
}

// cases contains a pattern for each file in testdata/cases, and one that would mislead.
var cases = map[string][2]string{
	"jvm-native":            {`^out of memory: 251 of 256 MiB, mostly outside of the heap of Java\n`, "-Xmx"},
	"jvm-direct-buffers":    {`^out of memory: 253 of 256 MiB, mostly outside of the heap of Java\n`, "-Xmx"},
	"jvm-bounded":           {`^out of memory: a heap of up to 190 MiB .* with -Xmx164m,`, "leak"},
	"jvm-garbage":           {`^out of memory: a heap of up to 206 MiB .* with -Xmx80m,`, "leak"},
	"node-buffers":          {`or the memory outside of it has.* with --max-old-space-size=128\.`, "do not fit"},
	"node-buffers-advised":  {`^out of memory: 253 of 256 MiB, mostly outside of the heap of Node.js\n`, "--max-old"},
	"model-batch":           {`^[^\n]*while score_batch > .*leave 311 MiB .*MODEL did not grow`, "free it"},
	"python-table-and-leak": {`^out of memory: 121 of 233 MiB in __main__.RESULTS.*GEO did not grow`, "GEO holds"},
	"pandas-late":           {`^out of memory: rose from 42 to 381 MiB in 11 seconds, while report ran\n.*used 381 of`, "leak"},
	"go-goroutines":         {`^out of memory: about 23,592 goroutines wait in main.lookup\n`, "garbage"},
	"go-proto":              {`^out of memory: 122 of 128 MiB in main.remember, inside protobuf\n`, "GOMEMLIMIT"},
	"tmpfs-first":           {`^out of memory: 122 of 128 MiB in tmpfs or shared memory\n.*replace the pod`, "variable"},
	"tmpfs-restart":         {`^[^\n]* in tmpfs or shared memory\n.*limit of the pod.*replace the pod`, "killed within"},
	"tmpfs-start":           {`^[^\n]* in tmpfs or shared memory\n.*limit of the pod.*replace the pod`, "needs that much memory"},
}

func TestRecordedKillsDoNotMislead(t *testing.T) {
	for name, patterns := range cases {
		t.Run(name, func(t *testing.T) {
			if got := check(t, "testdata/cases/"+name+".json", patterns[0]); strings.Contains(got, patterns[1]) {
				t.Errorf("the explanation is\n%s\nwant none with %q", got, patterns[1])
			}
		})
	}
}

// check compares the explanation of a recording with a pattern, and returns it.
func check(t *testing.T, file, want string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	required.NoError(t, err)
	c := &v1alpha1.PodCrash{}
	required.NoError(t, json.Unmarshal(data, &c.Spec.Process))
	crash.SetExit(c, nil)
	memory.Set(c, nil)
	got := c.Status.Summary.Text + "\n" + strings.Join(memory.Explain(c).Lines(), "\n")
	if !regexp.MustCompile("(?s)" + want).MatchString(got) {
		t.Errorf("the explanation is\n%s\nwant a match of %s", got, want)
	}
	return got
}
