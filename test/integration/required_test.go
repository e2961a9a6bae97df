// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"testing"

	"example.io/coredump/test/required"
)

func TestEnvironmentOfMakeSelectsAllTests(t *testing.T) {
	if required.Quick(t) {
		t.Error("this run skips all tests that need root or other programs, want hack/test-env.sh to select them")
	}
}
