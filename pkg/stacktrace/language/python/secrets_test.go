// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import (
	"slices"
	"testing"

	"example.io/coredump/pkg/stacktrace/language/languagetest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

func TestFramesOmitTheSecretsOfURLs(t *testing.T) {
	const program = `url = "https://user:SECRET@example.com/a.py?token=SECRET"
exec(compile("import os; os.abort()", url, "exec"))`
	required.Programs(t, "/usr/bin/python3")
	p := stacktest.Open(t, kerneltest.Core(t, nil, "/usr/bin/python3", "-c", program))
	var frames []string
	for _, s := range languagetest.Stacks(t, Language, p) {
		frames = append(frames, languagetest.Format(s.Frames)...)
	}
	for _, want := range []string{"<module> https://example.com/a.py:1", "<module> <string>:2"} {
		if !slices.Contains(frames, want) {
			t.Errorf("the core has the frames %q, want %q among them", frames, want)
		}
	}
}
