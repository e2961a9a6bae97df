// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/forward"
)

var (
	// programName matches the name of an installed corepipe. It ends with the first 12 hex digits
	// of the SHA-256 of the program, so that each version has its own name.
	programName = regexp.MustCompile(`^corepipe-[0-9a-f]{12}$`)
	// stackName matches the name of an installed corestack; see corestack.PathFor.
	stackName = regexp.MustCompile(`^corestack-[0-9a-f]{12}$`)
)

// PipePattern returns the core_pattern for an installed corepipe. program is its path on the host;
// see Settings.Install.
func PipePattern(program string) (string, error) {
	return checkPattern("|" + program + " " + capture.Specifiers)
}

// socketPattern returns the core_pattern for the coredump socket with the given path on the host.
func socketPattern(path string) (string, error) {
	switch {
	case !filepath.IsAbs(path) || filepath.Clean(path) != path:
		return "", fmt.Errorf("path of the socket %q must be absolute and must not contain . or .. elements", path)
	case strings.ContainsAny(path, " \t\n%"):
		return "", fmt.Errorf("path of the socket %q must not contain blanks or %%", path)
	case len(path) > 107:
		return "", fmt.Errorf("path of the socket %q has %d bytes: at most 107 are allowed, see unix(7)",
			path, len(path))
	}
	return checkPattern("@@" + path)
}

func checkPattern(pattern string) (string, error) {
	if _, err := forward.Parse(pattern); err != nil {
		return "", fmt.Errorf("invalid core_pattern %q: %w", pattern, err)
	}
	return pattern, nil
}

// programIn returns the name of the program in a core_pattern, without its directory.
func programIn(pattern string) string {
	path, _, _ := strings.Cut(strings.TrimPrefix(pattern, "|"), " ")
	return filepath.Base(path)
}

// owner is the owner of a core_pattern.
type owner int

const (
	otherProgram owner = iota
	thisInstallation
	otherInstallation // another installation of this software
)

// ownerOf returns the owner of a pattern. dir and socket are the paths of this installation on the
// host.
func ownerOf(pattern, dir, socket string) owner {
	if pattern == "@@"+socket && socket != "" {
		return thisInstallation
	}
	words := strings.Fields(pattern)
	if len(words) == 0 || !strings.HasPrefix(words[0], "|/") || !programName.MatchString(filepath.Base(words[0])) {
		return otherProgram
	}
	if filepath.Dir(words[0][1:]) == filepath.Clean(dir) {
		return thisInstallation
	}
	return otherInstallation
}

// forbids reports whether a core_pattern disables core dumps, as required by hardening guides (DISA
// STIG and CIS for RHEL: |/bin/false).
func forbids(pattern string) bool {
	if pattern == "" || pattern == "/dev/null" {
		return true
	}
	if pattern[0] != '|' {
		return false
	}
	words := strings.Fields(pattern[1:])
	if len(words) == 0 {
		return true
	}
	name := filepath.Base(words[0])
	if (name == "busybox" || name == "toybox") && len(words) > 1 {
		name = words[1]
	}
	switch name {
	case "false", "true", "nologin", "null", ":":
		return true
	}
	return false
}
