// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package javascript

import (
	"slices"
	"testing"

	"example.io/coredump/pkg/stacktrace/language/languagetest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

func TestFramesOmitTheSecretsOfURLs(t *testing.T) {
	const program = `const url = "https://user:SECRET@example.com/a.js?token=SECRET";
const load = require("vm").runInThisContext("(function load(f) { f() })", {filename: url});
import("data:text/javascript,export function run() { process.abort('SECRET') }").then(m => load(m.run))`
	required.Programs(t, "node")
	p := stacktest.Open(t, kerneltest.Core(t, nil, "node", "-e", program))
	var frames []string
	for _, s := range languagetest.Stacks(t, Language, p) {
		frames = append(frames, languagetest.Format(s.Frames)...)
	}
	for _, want := range []string{"run <data URL>:1", "load https://example.com/a.js:1"} {
		if !slices.Contains(frames, want) {
			t.Errorf("the core has the frames %q, want %q among them", frames, want)
		}
	}
}
