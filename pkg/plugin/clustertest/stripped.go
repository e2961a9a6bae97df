// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"debug/elf"
	"fmt"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/symbols"
)

// CrashStripped is like CrashVersion, for a crash in a function of a stripped copy of a program.
func (c *Cluster) CrashStripped(pod, revision string, age time.Duration, program, function string) *v1alpha1.PodCrash {
	c.Helper()
	file, err := elf.Open(program)
	if err != nil {
		c.Fatal(err)
	}
	defer file.Close()
	at, err := symbols.Values(&stacktrace.Module{File: file}, function)
	if err != nil {
		c.Fatal(err)
	}
	c.CrashVersion(pod, revision, age)
	const start = 0x55d000000000
	id := symbols.BuildID(file)
	crash := &c.Crashes[len(c.Crashes)-1]
	crash.Status.Summary = &v1alpha1.CrashSummary{
		Text: "SIGSEGV in /app/server", Address: "0x0",
		Modules: []v1alpha1.CrashModule{{Path: "/app/server", BuildID: id, Start: fmt.Sprintf("%#x", start)}},
		Frames: []v1alpha1.CrashFrame{{
			Address: fmt.Sprintf("%#x", start+at[function]), Module: "/app/server", Offset: fmt.Sprintf("%#x", at[function]), BuildID: id,
		}},
	}
	return crash
}
