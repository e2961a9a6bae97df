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
