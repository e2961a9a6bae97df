// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package debugid defines the IDs under which nodes store debug files as modules. The IDs are in
// the keys of stored objects, so they never change.
//
// A debug file has the build ID of its program, but no code. Under that ID, it would replace the
// program.
package debugid

import (
	"crypto/sha256"
	"fmt"
)

// Prefix begins each ID of this package.
const Prefix = "dbdbdbdb"

// File returns the ID of the separate debug file with a GNU build ID in hex. That includes the file
// to which dwz has moved the part that several programs share.
func File(buildID string) string { return id("debug:" + buildID) }

// Package returns the ID of PROGRAM.dwp, for the GNU build ID of the program in hex.
func Package(buildID string) string { return id("dwp:" + buildID) }

// Path returns the path of the debug file with a GNU build ID, below a directory such as
// /usr/lib/debug; see "Separate Debug Files" in gdb's manual. The ID has at least two hex digits.
func Path(buildID string) string { return ".build-id/" + buildID[:2] + "/" + buildID[2:] + ".debug" }

// id returns 64 hex digits, which is the maximum length of a build ID.
func id(name string) string { return fmt.Sprintf("%s%.28x", Prefix, sha256.Sum256([]byte(name))) }
