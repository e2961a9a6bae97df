// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"os/exec"
	"runtime"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// DebuggerProgram returns gdb-multiarch instead of gdb if the dump has another architecture than
// this machine. Debian's gdb does not support others.
func DebuggerProgram(dump *v1alpha1.CoreDump, program string) string {
	if s := dump.Status.Summary; program == "gdb" && s != nil && s.Architecture != runtime.GOARCH {
		if _, err := exec.LookPath("gdb-multiarch"); err == nil {
			return "gdb-multiarch"
		}
	}
	return program
}

// GDBCommand returns the beginning of each command line of gdb. gdb then reads no startup files,
// and loads no scripts that the core or its files name. A core does not name its operating system,
// so without osabi, a gdb for macOS or Windows refuses it.
func GDBCommand() []string {
	return []string{"gdb", "-nx", "-iex", "set auto-load off", "-iex", "set osabi GNU/Linux"}
}

// SearchOptions returns the options with which a debugger finds the libraries and the debug
// information in a root directory such as ProgramFiles.Links. delve needs only the executable.
func SearchOptions(debugger, root string) []string {
	debug := below(root, debugDirectory)
	switch debugger {
	case "gdb":
		return []string{"-iex", "set solib-search-path " + root, "-iex", "set debug-file-directory " + debug + ":" + debugDirectory}
	case "lldb":
		return []string{"-O", "settings set target.exec-search-paths " + root, "-O", "settings append target.debug-file-search-paths " + debug}
	}
	return nil
}
