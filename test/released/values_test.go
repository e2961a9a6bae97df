// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package released_test

import (
	"fmt"
	"math"
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/pod/admission"
)

// TestAnnotationsOfReleasesKeepTheirMeaning contains the values that releases accepted, with their
// meaning. Extend it when a setting accepts another form.
func TestAnnotationsOfReleasesKeepTheirMeaning(t *testing.T) {
	for _, c := range []struct{ setting, value, meaning string }{
		{admission.KeyCapture, "enabled", "captured"},
		{admission.KeyCapture, "disabled", "not captured"},
		{admission.KeyMaxSize, "512Mi", "536870912 bytes"},
		{admission.KeyMaxSize, "1.5G", "1500000000 bytes"},
		{admission.KeyMaxSize, "500k", "500000 bytes"},
		{admission.KeyMaxSize, "100Ki", "102400 bytes"},
		{admission.KeyMaxSize, "1e9", "1000000000 bytes"},
		{admission.KeyMaxSize, "1048576", "1048576 bytes"},
		{admission.KeyMaxSize, "1", "1 bytes"},
		{admission.KeyMaxSize, "0", "9223372036854775807 bytes"}, // the limit of the node
		{admission.KeyMaxPerHour, "1", "one an hour"},
	} {
		if got := meaning(c.setting, c.value); got != c.meaning {
			t.Errorf("%s: %s means %q, want %q", c.setting, c.value, got, c.meaning)
		}
	}
}

// meaning describes the effect of an annotation.
func meaning(setting, value string) string {
	config := admission.Config{Capture: setting != admission.KeyCapture || value != "enabled", MaxSize: math.MaxInt64, MaxPerHour: 10, MaxConcurrent: 10}
	admitter := admission.New(config)
	pod := admission.Pod{Namespace: "shop", Name: "web-0", Annotations: map[string]string{setting: value}}
	first := admitter.Admit(pod)
	second := admitter.Admit(pod)
	switch {
	case first.Action != capture.Keep:
		return "not captured"
	case setting == admission.KeyMaxSize:
		return fmt.Sprintf("%d bytes", first.MaxSize)
	case setting == admission.KeyMaxPerHour && second.Action != capture.Keep:
		return "one an hour"
	}
	return "captured"
}
