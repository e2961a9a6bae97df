// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package crashrun orders the failures in one run of a container. It decides which core explains
// the end of the run, and which is a separate failure. The node and the plugin share these rules;
// see "A run with two failures" in docs/reference/exits.md.
//
// End describes the end of a run, and End.Join relates a core to it. Stop is the moment in which
// the kubelet began to kill the run. Pair contains the records of a run with two failures, and
// Course all that is known about a run.
package crashrun
