// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"debug/elf"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/stacktrace"
)

func TestFullJavaHeapIsNamed(t *testing.T) {
	vm := func(function string) stacktrace.Frame {
		return stacktrace.Frame{Function: function, Module: "/opt/java/openjdk/lib/server/libjvm.so", Language: stacktrace.CPlusPlus}
	}
	method := stacktrace.Frame{Function: "com.shop.Cart.add", File: "Cart.java", Line: 7, Language: stacktrace.Java}
	for reporter, want := range map[string]string{
		"MemAllocator::allocate":            "Java heap is full in com.shop.Cart.add (Cart.java:7)",
		"Metaspace::report_metadata_oome":   "out of memory in com.shop.Cart.add (Cart.java:7)",
		"Klass::check_array_allocation_len": "out of memory in com.shop.Cart.add (Cart.java:7)",
	} {
		r := &stacktrace.Report{
			Crash: corefile.CrashInfo{Class: elf.ELFCLASS64, Signal: 6, Threads: 1}, Complete: true,
			Stacks: []stacktrace.Stack{{Count: 1, Frames: []stacktrace.Frame{vm("os::abort"), vm("report_java_out_of_memory"), vm(reporter), method}}},
		}
		if got := Summary(r.Crash, r).Text; got != want {
			t.Errorf("%s: %q, want %q", reporter, got, want)
		}
		// The method is not the bug, so other dumps of it must be kept.
		if full := reporter == "MemAllocator::allocate"; (signature.Location(r) == "") != full {
			t.Errorf("%s: location %q", reporter, signature.Location(r))
		}
	}
}

func TestNumbersInJavaNamesDoNotSplitGroups(t *testing.T) {
	group := func(function string) string {
		s := &v1alpha1.CrashSummary{Frames: []v1alpha1.CrashFrame{{Function: function, File: "Cart.java", Language: "java"}}}
		return GroupSignature(&v1alpha1.PodCrash{Status: v1alpha1.PodCrashStatus{Summary: s}})
	}
	if group("Cart.lambda$add$0") != group("Cart.lambda$add$1") || group("Cart$1.run") != group("Cart$2.run") {
		t.Error("another number is another group")
	}
	if group("Cart.add") == group("Cart.drop") {
		t.Error("other methods have the same group")
	}
}
