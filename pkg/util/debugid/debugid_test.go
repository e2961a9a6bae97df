// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debugid

import "testing"

// The digits are those of sha256sum for "debug:00ff" and "dwp:00ff".
func TestIDsNeverChange(t *testing.T) {
	for got, want := range map[string]string{
		File("00ff"):    "dbdbdbdbdfa073e1e01f442d109731c4ffea8f90a0c80f0d3aca3d4b9e7c9f02",
		Package("00ff"): "dbdbdbdb682e0083d8adccc4272019419701de4d4c4e125f02ce5965254c5201",
	} {
		if got != want {
			t.Errorf("the ID is %s, want %s", got, want)
		}
	}
}
