// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stacktrace

import (
	"path"
	"strings"
)

// SourceName returns the value of Frame.File for the name that a runtime has for a script. That
// name can be a URL, and users who may not read the memory or the log can read frames. So it
// removes the user, the password, the query and the fragment, and all of a data URL, which contains
// the source code (RFC 2397). A path only loses a query that has a value or follows an extension.
func SourceName(name string) string {
	if scheme, _, ok := strings.Cut(name, ":"); ok && strings.EqualFold(scheme, "data") {
		return "<data URL>"
	}
	if file, query, _ := strings.Cut(name, "?"); strings.Contains(query, "=") || path.Ext(file) != "" {
		name = file
	}
	scheme, rest, isURL := strings.Cut(name, "://")
	if !isURL {
		return name
	}
	authority, _, _ := strings.Cut(rest, "/")
	if i := strings.LastIndexByte(authority, '@'); i > 0 { // webpack://@shop/cart has no user
		rest = rest[i+1:]
	}
	if i := strings.IndexAny(rest, "?#"); i >= 0 {
		rest = rest[:i]
	}
	return scheme + "://" + rest
}
