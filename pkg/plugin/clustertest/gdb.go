// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"os"
	"path/filepath"
)

// InstallGDBWithoutXML replaces the programs in PATH by a gdb that only prints a part of the
// configuration of conda-forge's gdb 18.1.
func (c *Cluster) InstallGDBWithoutXML() {
	c.Helper()
	const script = `#!/bin/sh
[ "$*" = "-nx --configuration" ] && echo 'This GDB was configured as follows:
   configure --host=x86_64-conda-linux-gnu --target=x86_64-conda-linux-gnu
	     --without-expat'
`
	dir := c.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "gdb"), []byte(script), 0o700); err != nil {
		c.Fatal(err)
	}
	c.Setenv("PATH", dir)
}
