// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"testing"
)

func TestSupportsSockets(t *testing.T) {
	for _, c := range []struct {
		modes, release string
		expected       bool
	}{
		{"file\npipe\nsocket", "6.18.44", true},
		{"file\npipe", "6.18.44", false},
		{"", "6.17.1-amd64", true},
		{"", "6.16.9", false},
		{"", "7.0.0-rc1", true},
		{"", "5.15.0-101-generic", false},
		{"", "weird", false},
	} {
		s := newSettings(t, before)
		set(t, s, "kernel/osrelease", c.release)
		if c.modes != "" {
			set(t, s, "kernel/core_modes", c.modes)
		}
		if got, err := s.supportsSockets(); err != nil || got != c.expected {
			t.Errorf("%+v: SupportsSockets = %v, %v; want %v", c, got, err, c.expected)
		}
	}
}
