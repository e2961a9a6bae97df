// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// The stack of the crashing thread is complete in these cases, so repeats must still be recognized.
func TestSummarySaysHowManyThreadsAreMissing(t *testing.T) {
	program := compileThreads(t)
	for _, args := range [][]string{{"1100", "1100", "1"}, {"200", "200", "30"}} {
		r := trace(t, kerneltest.Core(t, nil, append([]string{program}, args...)...))
		missing := r.Crash.Threads
		for _, s := range r.Stacks {
			missing -= s.Count
		}
		problems := crash.Summary(r.Crash, r).Problems
		if missing == 0 || len(problems) != 1 || !strings.Contains(problems[0], fmt.Sprintf(" %d threads", missing)) {
			t.Errorf("%v: the stacks of %d threads are missing, but the problems are %q", args, missing, problems)
		}
		if signature.Location(r) == "" {
			t.Errorf("%v: the crash has no location", args)
		}
	}
}

func TestSummarySaysThatGoroutinesAreMissing(t *testing.T) {
	source := filepath.Join(t.TempDir(), "many.go")
	required.NoError(t, os.WriteFile(source, []byte(`package main
func main() {
	for range 9000 { go func() { select {} }() }
	panic("many")
}`), 0o600))
	program := strings.TrimSuffix(source, ".go")
	stacktest.Run(t, "go", "build", "-o", program, source)
	r := trace(t, kerneltest.Core(t, []string{"GOTRACEBACK=crash", "GOMAXPROCS=1"}, program))
	if problems := crash.Summary(r.Crash, r).Problems; len(problems) != 1 || !strings.Contains(problems[0], "goroutines") {
		t.Errorf("problems %q must say that goroutines are missing", problems)
	}
}

func TestOmittedPythonFunctionsAreCounted(t *testing.T) {
	required.Programs(t, "/usr/bin/python3")
	r := trace(t, kerneltest.Core(t, nil, "/usr/bin/python3", "-S", "-c", "import os\ndef f(n): f(n-1) if n else os.abort()\nf(198)"))
	calls := 0
	for _, f := range r.Stacks[0].Frames {
		if f.Language == stacktrace.Python {
			calls += 1 + f.Omitted
		}
	}
	if location := signature.Location(r); calls != 200 || location != "" {
		t.Errorf("got %d calls and location %q, want 200 calls, and no location, because some are unknown", calls, location)
	}
}

func TestCrashingThreadHasNamesIfOthersHaveTooManyAddresses(t *testing.T) {
	// Each of 25 threads waits in 200 functions of its own, which come before those of the crash.
	var source, start strings.Builder
	source.WriteString("#include <pthread.h>\n#include <unistd.h>\npthread_barrier_t ready;\n")
	for thread := range 25 {
		fmt.Fprintf(&source, "void f%d_0(void) { pthread_barrier_wait(&ready); pause(); }\n", thread)
		for i := 1; i <= 200; i++ {
			fmt.Fprintf(&source, "void f%d_%d(void) { f%[1]d_%[3]d(); }\n", thread, i, i-1)
		}
		fmt.Fprintf(&start, "pthread_create(&t, &a, (void *)f%d_200, 0);\n", thread)
	}
	fmt.Fprintf(&source, `void total(void) { *(volatile int *)8 = 1; }
int main(void) {
	pthread_t t; pthread_attr_t a; pthread_attr_init(&a); pthread_attr_setstacksize(&a, 65536);
	pthread_barrier_init(&ready, 0, 26); %s pthread_barrier_wait(&ready); total();
}`, &start)
	r := trace(t, kerneltest.Core(t, nil, stacktest.Compile(t, "wide.c", source.String(), "-pthread")))
	s := crash.Summary(r.Crash, r)
	if s.Text != "null pointer, field at offset 8 in total, called from main" || len(s.Problems) != 1 || !strings.Contains(s.Problems[0], "no names") {
		t.Errorf("got %q with problems %q, want the names of the crashing thread, and that others have none", s.Text, s.Problems)
	}
}

func TestReportWithLongNamesFitsIntoOutputOfCorestack(t *testing.T) {
	long := strings.Repeat("x", 240)
	dir := filepath.Join(t.TempDir(), long)
	required.NoError(t, os.Mkdir(dir, 0o700))
	program := filepath.Join(dir, "threads")
	stacktest.Run(t, "gcc", "-g", "-pthread", "-Deven=e"+long, "-Dodd=o"+long, "-Dstep=s"+long, "-o", program, "testdata/threads.c")
	r := trace(t, kerneltest.Core(t, nil, program, "120", "120", "30"))
	b, err := json.Marshal(r)
	if err != nil || len(b) > corestack.MaxOutput || len(crash.Summary(r.Crash, r).Problems) != 1 {
		t.Errorf("got %d bytes, %v, want at most %d, and a problem about the omitted stacks", len(b), err, corestack.MaxOutput)
	}
}
