// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build vm

package snapshots

import (
	"testing"

	"example.io/coredump/test/kerneltest"
)

// unit scales the memory, the threads and the limit of the programs. Emulation is slow.
const unit = mib / 8

// corestack returns "", because the virtual machine cannot compile the program.
func corestack(*testing.T) string { return "" }

// The pool of huge pages belongs to the whole machine.
func TestProgramWithHugePagesContinuesUnharmed(t *testing.T) {
	const pool = "vm/nr_hugepages"
	before := kerneltest.Get(t, pool)
	t.Cleanup(func() { kerneltest.Set(t, pool, before) })
	kerneltest.Set(t, pool, "32")
	subject{source: "huge_pages.c", size: 64 * mib, used: 64 * mib, threads: 1}.test(t, "")
}
