// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package firstrule

import (
	"path"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/firstrule/pattern"
	"example.io/coredump/pkg/stacktrace"
)

var (
	standard = pattern.New(`^<?(std|core|alloc|__rustc|panic_abort|panic_unwind|__gnu_cxx|__cxxabiv1)::|` +
		`^<(&(mut )?)?\[?\w\]? as (std|core|alloc)::`)
	systemLibrary = pattern.New(`^(/usr)?/lib(32|64|x32)?/.*\.so\b|/lib(c|m|pthread|gcc_s|stdc\+\+|c\+\+|c\+\+abi)[-.][^/]*$|/lib-dynload/|^\[vdso\]$`)
	logger        = pattern.New(`(^|::)(LogMessage\w*::|logging_fail|DumpStackTraceAndExit)`)
	linked        = pattern.New(`^(_[_A-Z]|operator (new|delete)|rust_(panic|begin_unwind)|os::abort$|VMError::|report_(fatal|vm_error|java_out_of_memory)$|` +
		`(raise|gsignal|abort|kill|tgkill|pthread_kill|syscall|abort_message|demangling_terminate_handler|failed_throw|malloc_printerr|` +
		`(_int_)?(free|malloc|realloc|calloc)|mem(chr|cmp|cpy|move|set)|str(n?cat|n?cmp|n?cpy|n?dup|n?len|r?chr|str|tol|toul|tod))$)`)
)

func findCause(frames []v1alpha1.CrashFrame, endedItself bool) []v1alpha1.CrashFrame {
	if endedItself {
		isSignal := func(f v1alpha1.CrashFrame) bool { return f.Function == stacktrace.SignalFrame }
		frames = frames[slices.IndexFunc(frames, isSignal)+1:]
	}
	for i := len(frames) - 1; i >= 0; i-- {
		if frames[i].Function == "runtime.gopanic" {
			frames = frames[i+1:]
			break
		}
	}
	cause := indexOwn(frames)
	if cause < 0 { // only libraries
		cause = max(0, slices.IndexFunc(frames, hasName))
	} else if !endedItself && !isScript(frames[cause]) && cause > 0 && isLibraryCall(frames[cause-1:]) {
		cause--
	}
	return frames[cause:]
}

func indexOwn(frames []v1alpha1.CrashFrame) int {
	scripted := slices.ContainsFunc(frames, isScript)
	for _, belongs := range []func(f *v1alpha1.CrashFrame, module string, scripted bool) bool{hasOwnSource, isOwn} {
		for i := range frames {
			if belongs(&frames[i], module(frames[i:]), scripted) {
				return i
			}
		}
	}
	return -1
}

func hasOwnSource(f *v1alpha1.CrashFrame, module string, scripted bool) bool {
	library := languageOf(f).library
	switch {
	case f.Function == "" || f.File == "" || standard.MatchString(f.Function) || logger.MatchString(f.Function):
		return false
	case toolchain.MatchString(f.File) && !(strings.Contains(f.File, "/include/c++/") && !linked.MatchString(f.Function)):
		return false
	case library != nil:
		return !library.MatchString(f.Function)
	}
	return isScript(*f) || !systemLibrary.MatchString(module) && !(scripted && interpreter.MatchString(path.Base(module)))
}

func isOwn(f *v1alpha1.CrashFrame, module string, scripted bool) bool {
	library := languageOf(f).library
	switch {
	case scripted:
		return isScript(*f)
	case f.Function == "":
		return f.Address != "" && !systemLibrary.MatchString(module)
	case library != nil:
		return !library.MatchString(f.Function)
	}
	return f.File == "" && f.Function != stacktrace.SignalFrame && !systemLibrary.MatchString(module) &&
		!standard.MatchString(f.Function) && !linked.MatchString(f.Function) && !logger.MatchString(f.Function)
}

func isLibraryCall(frames []v1alpha1.CrashFrame) bool {
	return len(frames) > 1 && frames[0].Function != "" && systemLibrary.MatchString(frames[0].Module) &&
		!systemLibrary.MatchString(module(frames[1:]))
}

func module(frames []v1alpha1.CrashFrame) string {
	i := slices.IndexFunc(frames, func(f v1alpha1.CrashFrame) bool { return !f.Inlined })
	return frames[max(0, i)].Module
}

func hasName(f v1alpha1.CrashFrame) bool { return f.Function != "" }

func crashed(frames []v1alpha1.CrashFrame, others []v1alpha1.ThreadStack) []v1alpha1.CrashFrame {
	deadlock := func(f v1alpha1.CrashFrame) bool { return f.Function == "runtime.checkdead" }
	isMain := func(s v1alpha1.ThreadStack) bool { return s.State != "" && slices.Contains(s.ThreadIDs, 1) }
	if i := slices.IndexFunc(others, isMain); i >= 0 && slices.ContainsFunc(frames, deadlock) {
		return others[i].Frames
	}
	return frames
}
