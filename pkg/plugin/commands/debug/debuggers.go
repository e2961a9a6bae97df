// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"slices"
	"strconv"

	"example.io/coredump/pkg/plugin/dumpfiles"
)

// loadPrinters is a command of gdb that loads the printers for the types of libstdc++, which GCC
// installs next to the data directory of gdb. gdb itself loads them only if auto-load is on. They
// are optional, so the command is silent in an image that lacks the library of Python.
const loadPrinters = `python exec('try: import glob, sys; ` +
	`sys.path.append(max(glob.glob(gdb.PYTHONDIR + "/../../gcc*/python/libstdcxx")) + "/.."); ` +
	`__import__("libstdcxx.v6").v6.register_libstdcxx_printers(None)\nexcept Exception: pass')`

// debuggers contains the functions that return the command line to open a core: options, then
// files. root is the root directory of the crashed container, or empty to use the files of this
// machine. executable can be empty, except for delve. The debuggers read no startup files, and gdb
// loads no scripts that the core or its files name.
var debuggers = map[string]func(root, executable, core string) (options, files []string){
	"gdb": func(root, executable, core string) (options, files []string) {
		// In a pod, gdb can start before it has the size of the terminal, and stop at line 24.
		options = append(dumpfiles.GDBCommand(), "-iex", "set pagination off", "-iex", loadPrinters)
		if root != "" {
			options = append(options, "-iex", "set sysroot "+root)
		}
		if executable == "" {
			return options, []string{"-core", core}
		}
		return options, []string{executable, core}
	},
	"lldb": func(root, executable, core string) (options, files []string) {
		// lldb 21 can deadlock while it preloads the symbols of several libraries.
		options = []string{"lldb", "--no-lldbinit", "-O", "settings set target.preload-symbols false"}
		if root != "" {
			// With its default platform, lldb loads the libraries of its own image.
			options = append(options, "-O", "platform select --sysroot "+strconv.Quote(root)+" remote-linux")
		}
		files = []string{"--core", core}
		if executable != "" {
			files = append(files, executable)
		}
		return options, files
	},
	"delve": func(_, executable, core string) (options, files []string) {
		// The option allows commands from a pipe, as for the other debuggers.
		return []string{"dlv", "core", "--allow-non-terminal-interactive"}, []string{executable, core}
	},
}

// commandLine returns the command line of a debugger. The arguments of the user follow the options
// for security.
func commandLine(debugger, root, executable, core string, args []string) []string {
	options, files := debuggers[debugger](root, executable, core)
	return slices.Concat(options, args, files)
}

// remoteCommandLine returns the command line of gdb or lldb for a process that is served on a
// socket. libraries is a directory with the files of the process, and executable can be empty. The
// timeout allows an interruption of the network.
func remoteCommandLine(debugger, libraries, socket, executable string, args []string) []string {
	options, _ := debuggers[debugger](libraries, "", "")
	options = append(options, dumpfiles.SearchOptions(debugger, libraries)...)
	if debugger == "lldb" {
		options = append(options, "-O", "settings set plugin.process.gdb-remote.packet-timeout 3600",
			"-O", "settings set interpreter.prompt-on-quit false",
			"-O", "settings set target.process.memory-cache-line-size 4096", // the default needs eight times as many packets
			"-o", "process connect --plugin gdb-remote "+strconv.Quote("unix-connect://"+socket))
	} else {
		options = append(options, "-quiet", "-iex", "set confirm off", "-iex", "set remotetimeout 3600",
			"-iex", "set print symbol-loading brief", // omits a line for each library
			"-ex", "target remote "+socket)
		if executable == "" {
			options = append(options, "-ex", "sharedlibrary") // gdb only does this itself if there is an executable
		}
	}
	options = append(options, args...)
	if executable != "" {
		options = append(options, executable)
	}
	return options
}
