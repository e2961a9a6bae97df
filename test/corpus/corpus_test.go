// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corpus

import (
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/test/required"
)

func TestStoredStacksAreExplainedNoWorse(t *testing.T) {
	expected, err := Load()
	required.NoError(t, err)
	paths, err := filepath.Glob("testdata/*.jsonl")
	if err != nil || paths == nil {
		t.Fatalf("found no stored stacks: %v", err)
	}
	for _, path := range paths {
		crashes, err := ReadStacks(path)
		required.NoError(t, err)
		var results []Result
		for _, c := range crashes {
			results = append(results, explain(c))
		}
		table := expected.Grade(results)
		if len(table) == 0 {
			t.Errorf("%s contains no cause of expected.yaml", path)
		}
		table.Check(t, strings.TrimSuffix(path, ".jsonl")+".txt")
	}
}

// explain applies the current rules to a stored stack.
func explain(c v1alpha1.PodCrash) Result {
	crash.SetGroup(&c)
	return Result{c, []string{text.Sentence(c.Spec.Process.SignalName, c.Status.Summary)}}
}
