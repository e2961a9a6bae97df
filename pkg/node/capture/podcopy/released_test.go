// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcopy

import (
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

func TestRequestsOfReleaseAreLoaded(t *testing.T) {
	for _, release := range []string{"a16488f1", "a62ab79d"} {
		t.Run(release, func(t *testing.T) {
			s, err := spool.Open(filepath.Join(released.ExtractFile(t, release, "crashes.tar.gz"), "node", ".spool"))
			required.NoError(t, err)
			defer s.Close()
			requests, err := LoadRequests(s)
			required.NoError(t, err)
			released.CheckLoaded(t, filepath.Join(s.Path(), "copies.json"), requests)
		})
	}
}
