// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package frames

import (
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// byFunction matches the whole name of a function in any language, which records can lack.
var byFunction = &table{rows: []row{
	{Standard, 2, Current, "std::sort", `^<?(std|core|alloc|__rustc|panic_abort|panic_unwind|__gnu_cxx|__cxxabiv1)::`},
	// Only the standard library of Rust can implement a standard trait for all types.
	{Standard, 2, Current, "<&T as core::fmt::Debug>::fmt", `^<(&(mut )?)?\[?\w\]? as (std|core|alloc)::`},
	{Logger, 2, Current, "google::LogMessage::Fail", `(^|::)(LogMessage\w*::|logging_fail|DumpStackTraceAndExit)`},
	{FailedCheck, 3, Current, "google::LogMessage::Fail", `(^|::)LogMessage\w*::(Fail\w*|Die|~LogMessage\w*Fatal)\b`},
	{FailedCheck | Logger, 3, Current, "g_assertion_message_expr",
		`^(g_assertion_message\w*|qt_assert(_x)?|QMessageLogger::fatal)$`},
	// The wrappers of C++ for JNI and for addons of Node.js are compiled into the code that uses
	// them.
	{Standard, 3, Current, "JNIEnv_::GetArrayLength", `^(JNIEnv_|Napi|Nan)::`},
	{Linked, 2, Current, "__assert_fail", `^(_[_A-Z]|operator (new|delete)|rust_(panic|begin_unwind))`},
	{Linked, 2, Current, "os::abort", `^(os::abort$|VMError::|report_(fatal|vm_error|java_out_of_memory)$)`},
	{Linked, 2, Current, "raise", `^(raise|gsignal|abort|kill|tgkill|pthread_kill|syscall)$`},
	{Linked, 2, Current, "abort_message", `^(abort_message|demangling_terminate_handler|failed_throw)$`},
	{Linked, 2, Current, "free", `^(malloc_printerr|(_int_)?(free|malloc|realloc|calloc))$`},
	{Linked, 2, Current, "strlen",
		`^(mem(chr|cmp|cpy|move|set)|str(n?cat|n?cmp|n?cpy|n?dup|n?len|r?chr|str|tol|toul|tod))$`},
	{Ending, 2, Current, "std::terminate", `^(__cxa_(re)?throw|std::(terminate|rethrow_exception|process::abort))$`},
	{Ending, 2, Current, "core::panicking::panic", `^core::panicking::panic(_fmt|_display)?$`},
	{Ending, 2, Current, "log.Panicf", `^log\.`},
	{Throw, 2, Current, "__cxa_throw", `^__cxa_throw$`},
	{FaultHandler, 2, Current, "sigsegvHandler", `(?i)segv|crash|fatal`},
	{Watchdog, 2, Current, "watchdog", `(?i:watch_?dog|heart_?beat|deadlock|stuck)|(^|_|::)hang(_|$)|Hang([A-Z]|$)`},
	{Main, 2, Current, "main", `^main(\.main)?$`},
	{Part, 2, Current, "parse.part.0", `\.part\.`},
	{Signal, 2, Current, "<signal handler called>", "^" + stacktrace.SignalFrame + "$"},
	// Python, QuickJS, Duktape, Lua, LuaJIT and mruby.
	{Evaluator, 2, Current, "luaV_execute", `^(_PyEval_EvalFrame|JS_CallInternal$|duk_|luaV_execute$|lj_|mrb_vm_)`},
	{GoRuntime, 2, Current, "runtime.futex", `^(internal/)?runtime[./]`},
	{GoPanic, 2, Current, "runtime.gopanic", `^runtime\.gopanic$`},
	{GoDeadlock, 2, Current, "runtime.checkdead", `^runtime\.checkdead$`},
	{GoSignalHandler, 2, Current, "runtime.sighandler", `^runtime\.sighandler$`},
	{JavaScriptHeapFull, 2, Current, "node::OOMErrorHandler",
		`^(v8::internal::V8::FatalProcessOutOfMemory|node::OOMErrorHandler)$`},
	{JavaLimit, 2, Current, "report_java_out_of_memory", `^report_java_out_of_memory$`},
	{JavaAllocator, 2, Current, "MemAllocator::allocate", `^MemAllocator::`},
	{NodeLoop, 2, Current, "node::SpinEventLoop", `^node::SpinEventLoop`},
	{Tokio, 2, Current, "tokio::runtime::park", `^tokio::runtime::`},
	{Parked, 3, Current, "runtime.gopark", `^runtime\.gopark$`},
	// Like a dependency, an unknown function has a group for each caller.
	{Unreadable | Dependency, 3, Current, "??", `^\?\?$`},
	{TopLevel, 3, Current, "<module>", `^(<(module|main|top \(required\))>|Object\.<anonymous>)$`},
	{NativeMethod, 3, Current, "Java_org_rocksdb_RocksDB_get",
		`^Java_` + strings.ReplaceAll(javaPackages, `\.`, "_") + `_`},
	{Network, 3, Current, "recv", `^(__libc_|__)?((recv|send)(from|to|m?msg)|recv|getaddrinfo)$|^SSL_(read|write)`},
	{Network, 3, Current, "net.(*conn).Read", `^net\.\(\*(conn|Dialer)\)\.|^net/http\.\(\*Client\)\.`},
	{Network, 3, Current, "java.net.Socket.connect",
		`^java\.net\.Socket|^sun\.nio\.ch\.(NioSocket|SocketChannel)Impl\.`},
}}

// byWords matches the last part of the name of a function in snake case, such as server_panic.
var byWords = &table{subject: words, rows: []row{
	{Reporter, 2, Current, "_serverPanic",
		`(^|_)(assert[a-z]*|panicf?|fatalf?|bug_(report|on)|oom|out_of_memory|unreachable)(_|$)`},
	{Reporter, 2, Current, "zmalloc", `(^|_)[a-z]*(malloc|calloc|realloc|strdup)(_|$)`},
	{Reporter, 2, Current, "VAS_Fail", `(^|_)(abort|terminate|die|fail|failed|throw)$`},
	{Reporter | OnlyReporter, 3, Current, "fatal", `^(die|(fatal|panic)(f|_error)?|x(malloc|calloc|realloc|strdup))$`},
	{Reporter | OnlyReporter, 3, Current, "errfinish",
		`^([a-z]+_)?v?(e?log|err(or)?)_?(finish|exit|report|message|msg|write|v)$`},
	// A longer first word is usually a verb, as in replay_log.
	{Reporter | OnlyReporter, 3, Current, "g_log", `^([a-z]{1,2}_)?v?(e?log|err(or)?)$`},
	{Dispatcher, 3, Current, "dispatchCommand", `(^|_)(dispatch(er)?|invoke|trampoline)(_|$)`},
	{Accepting, 3, Current, "accept4", `(^|_)accept\d?$`},
	{GivingUp, 2, Current, "_serverAssert", `(^|_)(assert|panic)f?(_fail(ed)?)?$`},
	{Checking, 2, Current, "assertWithInfo", `(^|_)(assert|panic)`},
	{Describing, 2, Current, "printCrashReport", `(^|_)((crash|bug)_report|backtrace|stack_?trace)(_|$)`},
	// This row helps only Redis and Valkey, but two causes of test/corpus are wrong without it.
	{Describing, 2, Current, "doFastMemoryTest", `(^|_)mem(ory)?_?test(_|$)`},
}}

// byMethod matches the name of a function with its class, but without its package and parameters.
var byMethod = &table{subject: method, rows: []row{
	{Helper, 2, Current, "Config::get", `(^|::|\.)(operator[^\w(].*|(?i:get|at|lookup|unwrap|expect))$`},
	{Helper, 2, Current, "xmalloc", `^x(malloc|calloc|realloc|strdup)$`},
	{Helper, 2, Current, "must", `^(?i:must|check|assert|ensure|require|die|fatal|fail|panic|throw|bug)$`},
}}

// byLanguage matches the whole name of a function in the languages with the role Qualified.
var byLanguage = map[stacktrace.Language]*table{
	stacktrace.Go: {rows: []row{
		{Library, 2, Current, "strings.Repeat", stacktrace.GoLibrary},
	}},
	stacktrace.Java: {rows: []row{
		{Library, 2, Current, "java.lang.Integer.parseInt", `^(java|javax|jdk|sun|com\.sun)\.`},
		{Dependency | Packaged, 3, Current, "org.springframework.util.Assert.notNull", `^` + javaPackages + `\.`},
		{Dependency | Packaged, 3, Current, "org.example.Preconditions.check",
			`^([\w.]+)\.(Assert(s|ions)?|Preconditions|Validate)\.`},
		{Generated, 3, Current, "shop.Cart$$SpringCGLIB$$0.add", `\$\$\w*(CGLIB|Guice|Lambda)|\$Proxy\d`},
	}},
	stacktrace.DotNet: {rows: []row{
		{Library, 2, Current, "System.Int32.Parse", `^(System|Microsoft|Internal|Interop)\.`},
	}},
}
