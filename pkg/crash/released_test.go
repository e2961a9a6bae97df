// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/firstrule"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/test/required"
)

// releasedCrash is a stored crash with the result of releasedSignatures in release 5eb836a2.
type releasedCrash struct {
	Name       string
	Crash      *v1alpha1.PodCrash
	Signatures []string
}

// releasedCrashes returns all stacks that the tests had stored at release 5eb836a2. Those with a
// name that begins with "causes/" are of programs that it explained badly. Do not change the file.
func releasedCrashes(t *testing.T) (all []releasedCrash) {
	t.Helper()
	f, err := os.Open("testdata/released/5eb836a2.json.gz")
	required.NoError(t, err)
	defer f.Close()
	r, err := gzip.NewReader(f)
	required.NoError(t, err)
	required.NoError(t, json.NewDecoder(r).Decode(&all))
	return all
}

// releasedSignatures returns the signatures of rules 1 and 2 for a crash. Those without its source
// files follow, and then those without every second name, too.
func releasedSignatures(c *v1alpha1.PodCrash) (all []string) {
	c = c.DeepCopy()
	for step := range 3 {
		all = append(all, firstrule.Signature(c), signature.Group(frames.Second, c))
		for i := range c.Status.Summary.Frames {
			f := &c.Status.Summary.Frames[i]
			f.File = ""
			if step == 1 && i%2 == 1 {
				f.Function = ""
			}
		}
	}
	return all
}

func TestReleasedRulesNeverChange(t *testing.T) {
	for _, r := range releasedCrashes(t) {
		if got := releasedSignatures(r.Crash); !slices.Equal(got, r.Signatures) {
			t.Errorf("%s has the signatures %q, want the released ones %q", r.Name, got, r.Signatures)
		}
	}
}
