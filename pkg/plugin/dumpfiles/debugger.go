// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// DebuggerProgram returns gdb-multiarch instead of gdb if the dump has another architecture than
// this machine, or if this machine does not run Linux. The package gdb of Debian supports only its
// own architecture, and a gdb for Windows often only that system.
func DebuggerProgram(dump *v1alpha1.CoreDump, program string) string {
	if program == "gdb" && isForeign(dump, runtime.GOOS, runtime.GOARCH) {
		if _, err := exec.LookPath("gdb-multiarch"); err == nil {
			return "gdb-multiarch"
		}
	}
	return program
}

// isForeign reports whether a dump is known to be from another kind of machine than the given one.
func isForeign(dump *v1alpha1.CoreDump, system, architecture string) bool {
	s := dump.Status.Summary
	return system != "linux" || s != nil && s.Architecture != architecture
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
		return []string{"-iex", "set solib-search-path " + root, "-iex", "set debug-file-directory " + debug + string(filepath.ListSeparator) + debugDirectory}
	case "lldb":
		return []string{"-O", "settings set target.exec-search-paths " + strconv.Quote(root), "-O", "settings append target.debug-file-search-paths " + strconv.Quote(debug)}
	}
	return nil
}
