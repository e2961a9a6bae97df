// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"slices"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestFramesSayHowManyAreOmitted(t *testing.T) {
	got := Frames([]v1alpha1.CrashFrame{{Function: "walk", Omitted: 7}, {Function: "main"}})
	if want := []string{"#0  walk", "... 7 frames omitted ...", "#8  main"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
