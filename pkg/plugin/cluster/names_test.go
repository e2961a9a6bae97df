// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"strings"
	"testing"
)

func TestParseWorkload(t *testing.T) {
	for arg, want := range map[string]string{
		"deploy/checkout": "deployment/checkout", "sts/checkout": "statefulset/checkout", "statefulsets.apps/checkout": "statefulset/checkout",
		"ds/checkout": "daemonset/checkout", "rollouts.argoproj.io/checkout": "rollout/checkout",
	} {
		if got, err := ParseWorkload(arg); got != want || err != nil {
			t.Errorf("ParseWorkload(%q) = %q, %v; want %q", arg, got, err, want)
		}
	}
	for _, arg := range []string{"", "checkout", "deployment/", "pod/checkout", "deployment/a/b", "/checkout"} {
		if got, err := ParseWorkload(arg); err == nil || !strings.Contains(err.Error(), "must be deployment/NAME") {
			t.Errorf("ParseWorkload(%q) = %q, %v; want an error that shows the form deployment/NAME", arg, got, err)
		}
	}
}
