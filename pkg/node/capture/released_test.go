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

// The file has auxv in procFiles.
func TestConfigOfReleaseIsLoaded(t *testing.T) {
	file := filepath.Join(released.ExtractFile(t, "acaf7be7", "crashes.tar.gz"), "host", ConfigFile)
	data, err := os.ReadFile(file)
	required.NoError(t, err)
	config, err := DecodeConfig(data)
	required.NoError(t, err)
	released.CheckLoaded(t, file, config)
}
