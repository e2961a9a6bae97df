// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package stacktest

import (
	"os"
	"path/filepath"
	"testing"
)

// CrashInLibrary returns the paths of a program (server.c), of the library in which it crashes
// (total.c), and of its core. flags are for the compiler.
func CrashInLibrary(t testing.TB, flags ...string) (program, library, core string) {
	t.Helper()
	library = Compile(t, "total.c", "__attribute__((noinline)) void checkout_total(int *p) { *p = 42; }",
		append([]string{"-g", "-fPIC", "-shared", "-Wl,-soname,libtotal.so.1"}, flags...)...)
	dir := filepath.Dir(library)
	if err := os.Symlink("total", filepath.Join(dir, "libtotal.so.1")); err != nil {
		t.Fatal(err)
	}
	program = Compile(t, "server.c", "void checkout_total(int *p); int main(void) { checkout_total(0); return 0; }",
		append([]string{"-g", library, "-Wl,-rpath," + dir}, flags...)...)
	core, _ = Crash(t, program)
	return program, library, core
}

// CrashWithHandler returns the core of a program that crashes in its second thread, in convert with
// the currency CHF. As in glog, a handler sends the signal to the process, so that the waiting main
// thread receives it.
func CrashWithHandler(t testing.TB) (core string) {
	t.Helper()
	program := Compile(t, "shop.c", `#include <pthread.h>
#include <signal.h>
#include <unistd.h>
void resend(int s) { signal(s, SIG_DFL); kill(getpid(), s); for (;;) pause(); }
void flush(int s) { resend(s); }
void print(int s) { flush(s); }
void handle(int s, siginfo_t *info, void *context) { print(s); }
int convert(const char *currency, int *rate) {
  return *rate;
}
void *work(void *unused) { convert("CHF", 0); return 0; }
int main(void) {
  sigaction(SIGSEGV, &(struct sigaction){.sa_sigaction = handle, .sa_flags = SA_SIGINFO}, 0);
  pthread_t t;
  pthread_create(&t, 0, work, 0);
  return pthread_join(t, 0);
}`, "-g", "-pthread")
	core = filepath.Join(t.TempDir(), "core")
	Crash(t, program, "continue", "generate-core-file "+core)
	return core
}
