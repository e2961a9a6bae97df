// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package crashversion knows which versions of a workload ran when, and what that proves about a
// bug. Lists, pages, gate and notify all answer from it.
//
// A Timeline joins the versions that crashed, which the crash groups contain, with the versions
// that the cluster knows, if the caller has a Workload. It names each version, and decides
// which versions were rolled back. Regression finds the last version that worked. Two questions
// have opposite burdens of proof:
//
//   - SetClaims blames a version only if the version before it provably lacked the bug.
//   - Knows accepts a bug only if the workload has provably run with it.
//
// The package sends no requests and reads no clock. Package rollout reads a Workload.
package crashversion
