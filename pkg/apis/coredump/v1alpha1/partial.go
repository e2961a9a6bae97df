// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

const (
	// ParamPartial is a query parameter of lists of podcrashes and crashgroups in all namespaces.
	// With the value true, which is the default for tables, the server skips a namespace that is
	// too large or too slow. Otherwise, such a list fails.
	ParamPartial = "partial"
	// SkippedWarning begins the warning (the HTTP header Warning) for each skipped namespace. The
	// name of the namespace, a colon and the reason follow.
	SkippedWarning = "skipped namespace "
)
