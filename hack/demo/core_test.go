// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestProgramCrashesOnlyIfItsCoreStaysInItsDirectory(t *testing.T) {
	const unlimited = unix.RLIM_INFINITY
	for _, c := range []struct {
		pattern string
		limit   uint64
		crashes bool
	}{
		{"core", unlimited, true},
		{"%e.%p.core", unlimited, true},
		{"core", 0, false},
		{"core", 4096, false},
		{"", unlimited, false},
		{"|/usr/share/apport/apport -p%p", unlimited, false},
		{"|handler", unlimited, false},
		{"@/run/systemd/coredump", unlimited, false},
		{"/var/crash/core", unlimited, false},
		{"cores/core", unlimited, false},
	} {
		if err := checkSettings(c.pattern, c.limit); (err == nil) != c.crashes {
			t.Errorf("checkSettings(%q, %d) = %v, want a crash to be allowed: %t", c.pattern, c.limit, err, c.crashes)
		}
	}
}
