// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/process"
	"example.io/coredump/pkg/node/capture/snapshot"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

var interpreter = flag.String("python", "", "a Python with testdata/environment.yaml, to read all leaks 10 times")

// systemPython is stripped in Debian.
const systemPython = "/usr/bin/python3"

// leak is a function of a script in testdata.
type leak struct {
	script, name string
	// want matches the end of each right name. It is "" if no variable holds the memory.
	want string
	// optional is true if the reader may find no variable. quick leaks also run without -python.
	optional, quick bool
}

var leaks = []leak{
	{script: "leaks", name: "flask_cache", want: `^__main__\.SESSIONS`},
	{script: "leaks", name: "lru_method", want: `^__main__\.Pricer\.price`, quick: true},
	{script: "leaks", name: "prom_labels", want: `\.h\._metrics`},
	{script: "leaks", name: "local_list", want: `^local_list\(\)\.rows`, quick: true},
	{script: "leaks", name: "async_queue", want: `main\(\)\.q\._queue`},
	{script: "leaks", name: "c_malloc", quick: true},
	{script: "leaks", name: "pyplot_figures", want: `^matplotlib\._pylab_helpers\.Gcf\.figs`},
	{script: "leaks", name: "executor_backlog", want: `work_queue`},
	{script: "leaks", name: "stuck_tasks", want: `\._scheduled`},
	{script: "leaks", name: "boto_clients", want: `^__main__\.CLIENTS`, optional: true},
	{script: "leaks", name: "lxml_trees", want: `^__main__\.TREES`, optional: true},
	{script: "leaks", name: "reraised", want: `^__main__\.ERROR\.__traceback__`},
	{script: "leaks", name: "atexit_hooks"},
	{script: "leaks", name: "incref"},
	{script: "libraries", name: "sqlalchemy_session", want: `\.session\._new`},
	{script: "libraries", name: "pandas_batches", want: `\.report\.batches`},
	{script: "libraries", name: "soup_titles", want: `^__main__\.TITLES`},
	{script: "libraries", name: "ttl_cache", want: `\.profile\.cache(\._\w+)?`},
	{script: "libraries", name: "networkx_graph", want: `\.visits(\._\w+)?`},
	{script: "libraries", name: "busy_stack", want: `^busy_stack\(\)\.rows`},
}

// TestPythonLeaks reads programs while they leak. These commands read all of them:
//
//	micromamba create --prefix=/tmp/leaks --file=cmd/corestack/testdata/environment.yaml
//	go test ./cmd/corestack -v -run=TestPythonLeaks -python=/tmp/leaks/bin/python3
func TestPythonLeaks(t *testing.T) {
	required.Root(t, "needs root to open the mapped files of a process")
	if _, err := os.Stat(systemPython); err != nil {
		required.Missing(t, "python3 is not installed: hack/install-deps.sh")
	}
	own := filepath.Join(t.TempDir(), "corestack")
	stacktest.Run(t, "go", "build", "-o", own, ".")
	run := func(ctx context.Context, s corestack.Source) ([]byte, error) {
		return corestack.Run(ctx, own, s, func() {})
	}
	for _, l := range leaks {
		if l.quick || *interpreter != "" {
			t.Run(l.name, func(t *testing.T) { l.check(t, run) })
		}
	}
	// The import comes first, because its new name can move the variables of __main__.
	const wait = "\nimport signal; print('ready', flush=True); signal.pause()"
	t.Run("unused pages", func(t *testing.T) {
		p := startPython(t, "-c", "def f(): used, unused\nused = b'x' * (40<<20); unused = bytes(44<<20)"+wait)
		if got := readVariables(t, p, run).Variables; len(got) != 1 || got[0].Name != "__main__.used" {
			t.Errorf("got the variables %+v, want only __main__.used", got)
		}
	})
	t.Run("busy thread", func(t *testing.T) {
		p := startPython(t, "-c", `import threading
def idle(): threading.Event().wait()
def step(n): return n and step(n - 1)
def report():
    print("ready", flush=True)
    while True: step(3)
threading.Thread(target=idle).start()
report()`)
		var heap stacktrace.Heap
		// A reading discards a stack that changes too much.
		for i := 0; i < 5 && len(heap.Stacks) != 1; i++ {
			out, err := snapshot.ReadHeap(t.Context(), p, run)
			must(t, err)
			must(t, json.Unmarshal(out, &heap))
		}
		var names string
		for _, thread := range crash.HeapProfile(&heap).Threads {
			for _, f := range thread.Frames {
				names += f.Function + " "
			}
		}
		if !regexp.MustCompile(`^(step )*(report (<module> )?)?$`).MatchString(names) || names == "" || len(heap.Stacks) != 1 {
			t.Errorf("the threads run %q, want only report and what it calls: %+v", names, heap.Stacks)
		}
	})
	// They reach the limits of the search, which must come before those of corestack.
	for name, source := range map[string]string{
		"long chain":   "for i in range(600_000): x = [x]",
		"many samples": "for i in range(40_000): x = (x, [[] for _ in range(17)])",
	} {
		t.Run(name, func(t *testing.T) {
			p := startPython(t, "-c", "import gc; gc.disable(); x = None\n"+source+wait)
			if got := readVariables(t, p, run); !got.Incomplete {
				t.Errorf("got %+v, want a search that has stopped at its limit", got)
			}
		})
	}
}

func (l leak) check(t *testing.T, run corestack.Func) {
	const readings = 10
	mib := "48"
	if *interpreter != "" {
		mib = "300"
	}
	p := startPython(t, "testdata/"+l.script+".py", l.name, mib)
	right := regexp.MustCompile(cmp.Or(l.want, "^") + "$")
	named := 0
	for range readings {
		heap := readVariables(t, p, run)
		left := heap.ProcessBytes
		for _, v := range heap.Variables {
			if left -= v.Bytes; left < 0 || !right.MatchString(v.Name) {
				t.Errorf("got %+v, want only variables that match %q, within the size of the process", heap, l.want)
			}
		}
		named += min(len(heap.Variables), 1)
		if answered := named > 0 || l.want == ""; answered && *interpreter == "" {
			return
		}
	}
	t.Logf("%d of %d readings name a variable", named, readings)
	// A reading can miss a collection that the program moves meanwhile.
	if named < readings-1 && l.want != "" && !l.optional {
		t.Errorf("want %q in nearly all readings", l.want)
	}
}

// startPython runs a program without a network, and waits for its first line.
func startPython(t *testing.T, args ...string) *process.Process {
	t.Helper()
	cmd := exec.Command(cmp.Or(*interpreter, systemPython), args...)
	cmd.Env = []string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	if !bufio.NewScanner(out).Scan() {
		t.Fatalf("%v has ended before it was ready", cmd)
	}
	p, err := process.OpenRunning(cmd.Process.Pid)
	must(t, err)
	t.Cleanup(p.Close)
	return p
}

func readVariables(t *testing.T, p *process.Process, run corestack.Func) *stacktrace.PythonHeap {
	t.Helper()
	cpu := func() time.Duration {
		var u syscall.Rusage
		must(t, syscall.Getrusage(syscall.RUSAGE_CHILDREN, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Round(time.Millisecond)
	}
	before := cpu()
	out, err := snapshot.ReadHeap(t.Context(), p, run)
	must(t, err)
	var heap stacktrace.Heap
	must(t, json.Unmarshal(out, &heap))
	if heap.Python == nil || strings.Contains(string(out), "SECRET") {
		t.Fatalf("ReadHeap = %s, want the variables of Python without any key", out)
	}
	t.Logf("%v of CPU time: %v", cpu()-before, *heap.Python)
	return heap.Python
}
