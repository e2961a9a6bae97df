// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
)

// stack returns frames with the given functions of a program. An empty name is an unknown function.
func stack(functions ...string) []v1alpha1.CrashFrame {
	frames := make([]v1alpha1.CrashFrame, len(functions))
	for i, f := range functions {
		frames[i] = v1alpha1.CrashFrame{Function: f, Module: "/app/server", Address: "0x1", Offset: "0x1"}
	}
	return frames
}

// parse returns the frames of a text such as "strlen@libc load@server:/src/load.c main@server". The
// parts are the function, the module and the file. "|" stands for a signal frame.
func parse(t *testing.T, text string) (frames []v1alpha1.CrashFrame) {
	t.Helper()
	modules := map[string]string{
		"libc": "/usr/lib/x86_64-linux-gnu/libc.so.6", "server": "/app/server", "python": "/usr/local/bin/python3.12", "node": "/usr/bin/node", "": "",
		"jvm":    "/opt/java/openjdk/lib/server/libjvm.so",
		"ctypes": "/opt/python/lib/python3.12/lib-dynload/_ctypes.so",
	}
	for text := range strings.FieldsSeq(text) {
		function, place, _ := strings.Cut(text, "@")
		name, file, _ := strings.Cut(place, ":")
		module, ok := modules[name]
		f := v1alpha1.CrashFrame{Function: function, Module: module, File: file, Address: "0x1", Offset: "0x1", Language: "c"}
		switch {
		case text == "|":
			f.Function = stacktrace.SignalFrame
		case !ok:
			t.Fatalf("unknown module %q", name)
		case strings.HasSuffix(file, ".cc"):
			f.Language = "c++"
		case strings.HasSuffix(file, ".rs"):
			f.Language = "rust"
		case strings.HasSuffix(file, ".go"):
			f.Language = "go"
		case strings.HasSuffix(file, ".py"):
			f.Language = "python"
		case strings.HasSuffix(file, ".js"):
			f.Language = "javascript"
		case strings.HasSuffix(file, ".java"):
			f.Language = "java"
		}
		frames = append(frames, f)
	}
	return frames
}

func TestCauseIsTheInnermostFunctionOfTheProgram(t *testing.T) {
	for name, c := range map[string]struct {
		stack       string
		endedItself bool
		want        string
	}{
		"fault":                  {"parse@server:/src/a.c main@server:/src/a.c", false, "parse"},
		"named library function": {"strlen@libc load@server:/src/a.c main@server:/src/a.c", false, "strlen, called from load (a.c)"},
		"library without names":  {"@libc load@server:/src/a.c main@server:/src/a.c", false, "load"},
		"damaged heap":           {"@libc raise@libc abort@libc @libc @libc @libc @libc free@libc drop@server:/src/a.c main@server:/src/a.c", true, "drop"},
		"null function":          {"@ call@server:/src/a.c main@server:/src/a.c", false, "call"},
		"without lines":          {"__pthread_kill_implementation@server raise@server abort@server __gnu_cxx::__verbose_terminate_handler@server __cxa_throw@server Cart::total@server main@server", true, "Cart::total"},
		"libc++, static": {"abort@libc abort_message@server demangling_terminate_handler@server std::__terminate@server __cxxabiv1::failed_throw@server " +
			"__cxa_throw@server std::__1::__throw_out_of_range@server price@server main@server", true, "price"},
		"start files with lines": {"abort@libc check@server main@server _start@server:../sysdeps/x86_64/start.S", true, "check"},
		"stripped":               {"raise@libc abort@libc @server main@server", true, "main > server+0x1"},
		"C++ template":           {"std::vector::operator[]@server:/usr/include/c++/12/bits/stl_vector.h total@server:/src/a.cc", false, "total"},
		"CHECK":                  {"raise@libc google::LogMessage::Fail@server:/build/glog/logging.cc load@server:/src/a.cc", true, "load"},
		"Rust":                   {"abort@libc core::option::unwrap_failed@server:/rustc/59807616e/library/core/src/option.rs alloc::vec::push@server:/root/.rustup/toolchains/stable/lib/rustlib/src/rust/library/alloc/src/vec.rs shop::total@server:/src/a.rs", true, "shop::total"},
		"Go":                     {"runtime.raise@server:/go/src/runtime/a.go runtime.throw@server:/go/src/runtime/a.go | runtime.raise@server:/usr/local/go/src/runtime/a.go strings.Repeat@server:strings/strings.go main.checkout@server:/go/src/app/a.go", true, "main.checkout"},
		"Python":                 {"raise@libc os_abort@python:./Modules/posixmodule.c loads@:/usr/lib/python3.12/json/__init__.py total@:/app/shop.py main@:/app/shop.py", true, "total"},
		"library of Python":      {"strlen@libc string_at@ctypes:/build/Modules/_ctypes.c total@:/app/shop.py", false, "total"},
		"Python library":         {"raise@libc os_abort@python request@:/usr/local/lib/python3.12/site-packages/http/api.py main@:/app/shop.py", true, "request"},
		"Node.js":                {"abort@libc node::OOMErrorHandler@node v8::internal::Heap::CollectGarbage@node cache@:/app/shop.js listOnTimeout@:node:internal/timers.js", true, "cache"},
		"Java":                   {"abort@libc os::abort@jvm VMError::report_and_die@jvm | Unsafe_PutLong@jvm sun.misc.Unsafe.putLong@:Unsafe.java com.shop.Cart.add@:Cart.java", true, "com.shop.Cart.add"},
		"Java without methods":   {"abort@libc os::abort@jvm VMError::report_and_die@jvm report_vm_error@jvm HeapRegion::verify@jvm", true, "HeapRegion::verify"},
		"signal handler":         {"raise@libc report@server:/src/a.c | parse@server:/src/a.c main@server:/src/a.c", true, "parse"},
		"fault in a handler":     {"report@server:/src/a.c | parse@server:/src/a.c", false, "report"},
		"only libraries":         {"@libc raise@libc abort@libc", true, ""},
		"no frames":              {"", true, ""},
	} {
		s := &v1alpha1.CrashSummary{Frames: parse(t, c.stack), Code: "sent by tkill"}
		if !c.endedItself {
			s.Code = "address not mapped"
			s.Address = "0x8"
		}
		if got, _, _ := strings.Cut(text.CrashedIn(s), " ("); got != c.want && text.CrashedIn(s) != c.want {
			t.Errorf("%s: %s, want %s", name, text.CrashedIn(s), c.want)
		}
	}
}

// The thread that finds a deadlock of a Go program does not run the program.
func TestDeadlockIsCausedByTheMainGoroutine(t *testing.T) {
	s := &v1alpha1.CrashSummary{
		Code: "sent by tkill", Frames: parse(t, "runtime.fatal@server:runtime/a.go runtime.checkdead@server:runtime/a.go runtime.mcall@server:runtime/a.go"),
		Stacks: []v1alpha1.ThreadStack{
			{ThreadIDs: []int64{7}, State: "chan receive", Frames: parse(t, "runtime.gopark@server:runtime/a.go main.work@server:/src/a.go")},
			{ThreadIDs: []int64{1}, State: "select (no cases)", Frames: parse(t, "runtime.gopark@server:runtime/a.go main.wait@server:/src/a.go")},
		},
	}
	if got := text.CrashedIn(s); got != "main.wait (a.go)" {
		t.Errorf("blames %s", got)
	}
}

func TestCallsDescribesFunctionsWithLines(t *testing.T) {
	frames := stack("parse", "handle", "main", "start")
	frames[0].File = "/src/http.c"
	frames[0].Line = 212
	if got, want := text.Calls(frames, 3), "parse (http.c:212), called from handle, main"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := text.Calls(stack("", "main"), 2); got != "" {
		t.Errorf("%q without a name", got)
	}
}

func TestSignatureSurvivesNewVersions(t *testing.T) {
	sign := func(executable, build string, functions ...string) string {
		info := corefile.CrashInfo{Signal: 6, Executable: executable}
		return signature.OfStack(info, build, frames.Current.Classify(stack(functions...)))
	}
	was := sign("/app/server-1.2", "aa", "raise", "abort", "__assert_fail", "check.part.0", "main")
	for name, c := range map[string]struct {
		got  string
		same bool
	}{
		"a new build":           {sign("/app/server-1.3", "bb", "raise", "abort", "__assert_fail", "check.constprop.0.isra.1", "main"), true},
		"a different assertion": {sign("/app/server-1.2", "aa", "raise", "abort", "__assert_fail", "total", "main"), false},
		"another program":       {sign("/app/worker", "aa", "raise", "abort", "__assert_fail", "check", "main"), false},
	} {
		if c.got == "" || (c.got == was) != c.same {
			t.Errorf("%s: %q, was %q", name, c.got, was)
		}
	}
}

// The panic handler of Rust and the unwinder of C++ are often part of the program.
func TestStrippedProgramsHaveSignaturesForEachPanic(t *testing.T) {
	info := corefile.CrashInfo{Signal: 6, Executable: "/app/server"}
	panicked := parse(t, "@libc raise@libc abort@libc"+strings.Repeat(" @server", 15))
	was := signature.OfStack(info, "aa", frames.Current.Classify(panicked))
	panicked[15].Offset = "0x2"
	if signature.OfStack(info, "aa", frames.Current.Classify(panicked)) == was {
		t.Error("different bugs have the same signature")
	}
}
