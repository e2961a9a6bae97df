// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// InstallOnly replaces the programs in PATH by some that do nothing. Tests that replace Exec need
// it, because debug first searches for its debugger.
func (c *Cluster) InstallOnly(programs ...string) {
	c.Helper()
	c.Setenv("PATH", c.writeScripts("", programs...))
}

// InstallGDBWithoutXML replaces the programs in PATH by a gdb that only prints a part of the
// configuration of conda-forge's gdb 18.1.
func (c *Cluster) InstallGDBWithoutXML() {
	c.Helper()
	const script = `[ "$*" = "-nx --configuration" ] && echo 'This GDB was configured as follows:
   configure --host=x86_64-conda-linux-gnu --target=x86_64-conda-linux-gnu
	     --without-expat'
`
	c.Setenv("PATH", c.writeScripts(script, "gdb"))
}

// InstallGDBOfAnotherSystem puts a gdb first in PATH that, like one for macOS or Windows, does not
// assume that a core is from Linux. It runs the real gdb.
func (c *Cluster) InstallGDBOfAnotherSystem() {
	c.Helper()
	gdb, err := exec.LookPath("gdb")
	if err != nil {
		c.Fatal(err)
	}
	dir := c.writeScripts(fmt.Sprintf(`exec %q -iex 'set osabi none' "$@"`, gdb), "gdb")
	c.Setenv("PATH", dir+string(filepath.ListSeparator)+os.Getenv("PATH"))
}

// writeScripts returns a new directory in which each name is a shell script with the same commands.
func (c *Cluster) writeScripts(commands string, names ...string) (dir string) {
	c.Helper()
	dir = c.TempDir()
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+commands), 0o700); err != nil {
			c.Fatal(err)
		}
	}
	return dir
}
