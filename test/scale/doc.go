// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package scale models the bucket of a large cluster with crash loops, for benchmarks and tests.
//
// A Cluster describes namespaces whose containers crash at regular intervals. Its Bucket keeps
// eight bytes for each of their records, and computes keys and content from a few real records.
// Records appear when the clock of the bucket reaches the time at which a node would write them.
// So do their logs, which all have the same content.
// Server offers the bucket to real programs with the protocol of S3, and counts their requests.
//
// The nodes follow package pace. Simulate runs the code of gc once for each simulated hour, which
// is too slow for a large cluster. FastForward has the same result, as a test shows: it computes
// the histories, and runs gc only for the last hours. Unthinned returns what release 5eb836a2
// leaves.
package scale
