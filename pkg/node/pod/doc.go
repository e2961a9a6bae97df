// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package pod contains what package pipeline needs to know about the pod of a crash:
//
//	identity    finds the pod and the container of a process
//	admission   applies the opt-outs and the limits of the pod and its namespace
//	podcontext  collects the log and the status of the pod
//	exits       finds the containers that have failed without a core
//	memoryusage samples the memory of containers, for their OOM kills
package pod
