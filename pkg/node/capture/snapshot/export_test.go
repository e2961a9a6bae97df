// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import "testing"

// TreatAllAsLarge lowers maxSmall until the test ends. The test must not be parallel.
func TreatAllAsLarge(t *testing.T) {
	t.Helper()
	original := maxSmall
	t.Cleanup(func() { maxSmall = original })
	maxSmall = 0
}
