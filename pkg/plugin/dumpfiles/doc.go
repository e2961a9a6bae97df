// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package dumpfiles gets a dump and the programs of its process to this machine, for the commands
// download, debug and compare.
//
// A Downloader saves a dump, or reads parts of a core that stays on the server. ProgramFiles finds
// the executable and the libraries of a core, and arranges them for a debugger. Sources are the
// places for those files that the user has specified.
package dumpfiles
