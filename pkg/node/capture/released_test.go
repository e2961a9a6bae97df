// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"os"
	"path/filepath"
	"testing"

	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

func TestConfigOfReleaseIsLoaded(t *testing.T) {
	for _, release := range []string{
		"acaf7be7", // has auxv in procFiles
		"a62ab79d", // also has answerSlots, and an answerTimeout of five seconds
		"1d4bd995", // also has minFreePercent
	} {
		t.Run(release, func(t *testing.T) {
			file := filepath.Join(released.ExtractFile(t, release, "crashes.tar.gz"), "host", ConfigFile)
			data, err := os.ReadFile(file)
			required.NoError(t, err)
			config, err := DecodeConfig(data)
			required.NoError(t, err)
			released.CheckLoaded(t, file, config)
		})
	}
}
