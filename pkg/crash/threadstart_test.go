// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestSplitStartKeepsTheFramesOfTheProgram(t *testing.T) {
	// A bar precedes the frames that start the thread. ?? is in libc, and ?app in the program.
	for _, stack := range []string{
		"total main | ?? __libc_start_main _start",
		"work | std::__invoke_impl std::__invoke std::thread::_Invoker::_M_invoke std::thread::_State_impl::_M_run ?? ?? ??",
		"work | start_thread clone3",
		"shop::main | core::ops::function::FnOnce::call_once std::rt::lang_start main ?? _start",
		"main.main | runtime.main runtime.goexit",
		"compare std::__invoke_impl std::sort main",
		"~Cart ?? exit | ?? _start",
		"?? ?app | ?? _start",
		"main.work runtime.goexit",
		"?? ?? ??",
		"",
	} {
		var all []v1alpha1.CrashFrame
		want := 0
		for name := range strings.FieldsSeq(stack) {
			switch name {
			case "|":
				want = len(all)
			case "??":
				all = append(all, v1alpha1.CrashFrame{Module: "/lib/libc.so.6"})
			case "?app":
				all = append(all, v1alpha1.CrashFrame{Module: "/app/server"})
			default:
				all = append(all, v1alpha1.CrashFrame{Function: name})
			}
		}
		if want == 0 {
			want = len(all)
		}
		if own, start := SplitStart(all); len(own) != want || len(start) != len(all)-want {
			t.Errorf("SplitStart(%s) returns %d and %d frames, want %d and %d", stack, len(own), len(start), want, len(all)-want)
		}
	}
}
