// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package released_test

import (
	"fmt"
	"math"
	"testing"

	"example.io/coredump/pkg/bytesize"
	"example.io/coredump/pkg/duration"
	"example.io/coredump/pkg/node/admission"
	"example.io/coredump/pkg/node/capture"
)

// TestValuesOfReleasesKeepTheirMeaning contains the values that releases accepted, with their
// meaning. Extend it when a setting accepts another form.
func TestValuesOfReleasesKeepTheirMeaning(t *testing.T) {
	for _, c := range []struct{ setting, value, meaning string }{
		{admission.KeyCapture, "enabled", "captured"},
		{admission.KeyCapture, "disabled", "not captured"},
		{admission.KeyMaxSize, "512Mi", "536870912 bytes"},
		{admission.KeyMaxSize, "1.5G", "1500000000 bytes"},
		{admission.KeyMaxSize, "500k", "500000 bytes"},
		{admission.KeyMaxSize, "100Ki", "102400 bytes"},
		{admission.KeyMaxSize, "1e9", "1000000000 bytes"},
		{admission.KeyMaxSize, "4096", "4096 bytes"},
		{admission.KeyMaxPerHour, "1", "one an hour"},
		{"size", "64Gi", "68719476736 bytes"},
		{"size", "1e12", "1000000000000 bytes"},
		{"size", "100Ki", "102400 bytes"},
		{"size", "0", "0 bytes"},
		{"duration", "30d", "720h0m0s"},
		{"duration", "1d12h", "36h0m0s"},
		{"duration", "1h30m", "1h30m0s"},
		{"duration", "0", "0s"},
	} {
		if got := meaning(t, c.setting, c.value); got != c.meaning {
			t.Errorf("%s: %s means %q, want %q", c.setting, c.value, got, c.meaning)
		}
	}
}

// meaning describes the effect of a value. size and duration are those of flags, Helm values, the
// policy of gc and the URL of the store.
func meaning(t *testing.T, setting, value string) string {
	t.Helper()
	switch setting {
	case "size":
		n, err := bytesize.Parse(value)
		if err != nil {
			return err.Error()
		}
		return fmt.Sprintf("%d bytes", n)
	case "duration":
		d, err := duration.Parse(value)
		if err != nil {
			return err.Error()
		}
		return d.String()
	}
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
