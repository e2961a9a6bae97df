// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package oomshapes tests how the memory curves of real programs are explained. The files in
// testdata are the processes of their crash records. This command records them again, and needs an
// idle machine:
//
//	E2E_UPDATE=1 make e2e E2E=TestOutOfMemoryIsExplained
//
// testdata/cases has the records of programs with a misleading holder or heap limit.
// That command does not record them.
package oomshapes
