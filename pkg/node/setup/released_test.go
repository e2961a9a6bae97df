// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"path/filepath"
	"testing"

	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

func TestOriginalSettingsOfReleaseAreLoaded(t *testing.T) {
	for _, release := range []string{"acaf7be7", "a62ab79d", "1d4bd995"} {
		t.Run(release, func(t *testing.T) {
			s := &Settings{Dir: filepath.Join(released.ExtractFile(t, release, "crashes.tar.gz"), "host")}
			original, err := s.load()
			required.NoError(t, err)
			released.CheckLoaded(t, filepath.Join(s.Dir, OriginalFile), original)
		})
	}
}
