// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"regexp"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/frames"
)

// threadStart matches the functions with which the libraries of a language start a thread.
var threadStart = regexp.MustCompile(`^(` +
	`_*(clone3?|start_thread|thread_start|libc_start_(call_)?main(_impl|_stage2)?)|_start(_c)?|` + // glibc and musl
	`(std::)?execute_native_thread_routine|std::(__1::)?(__invoke|__thread_|thread::_).*|` + // C++
	`std::(rt|sys|sys_common|thread|panic|panicking)::.*|<?(core::ops::function|core::panic|alloc::boxed)::.*|` + // Rust
	`runtime\.(goexit|main)|java\.lang\.Thread\.run(With)?` +
	`)$`)

// SplitStart separates the frames at the end of a stack that only start its thread. start is empty
// if there are fewer than two, or if the stack has no others.
func SplitStart(stack []v1alpha1.CrashFrame) (own, start []v1alpha1.CrashFrame) {
	classified := frames.Current.Classify(stack)
	starts := func(i int) bool {
		f := classified[i]
		unnamedInRuntime := !f.Is(frames.Named) && f.Is(frames.RuntimeLibrary)
		mainOfRust := f.Function == "main" && i > 0 && strings.HasPrefix(stack[i-1].Function, "std::rt::")
		return f.Omitted == 0 && (unnamedInRuntime || mainOfRust || threadStart.MatchString(f.Function))
	}
	n := len(stack)
	for n > 0 && starts(n-1) {
		n--
	}
	if n == 0 || len(stack)-n < 2 {
		return stack, nil
	}
	return stack[:n], stack[n:]
}
