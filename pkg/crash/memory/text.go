// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"fmt"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// Shared names the shared memory of a sample. The kernel counts both together.
const Shared = "tmpfs or shared memory"

// MiB returns a size such as "431 MiB".
func MiB(n int64) string { return words.Number(n>>20) + " MiB" }

// share returns a size such as "431 of 512 MiB". A limit of 0 is omitted.
func share(n, limit int64) string {
	if limit == 0 {
		return MiB(n)
	}
	return words.Number(n>>20) + " of " + MiB(limit)
}

// Ago returns the age of a sample, rounded up to a second.
func Ago(s v1alpha1.MemorySample) string { return duration.Words(Age(s) + time.Second - 1) }

// quantity returns a limit as a manifest has it, such as "64Mi".
func quantity(n int64) string { return fmt.Sprintf("%dMi", n>>20) }

// killedWithin describes a short run, as in "killed within a second".
func killedWithin(d time.Duration) string {
	if d <= time.Second {
		return "killed within a second"
	}
	return "killed within " + duration.Words(d+time.Second-1)
}

// unlessEmpty formats a text, or returns "" if it is empty.
func unlessEmpty(format, text string) string {
	if text == "" {
		return ""
	}
	return fmt.Sprintf(format, text)
}
