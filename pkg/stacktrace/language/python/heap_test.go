// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace"
)

// The functions in testdata/holders.py hold heldBytes, and the tests claim that the process has
// usedBytes.
const heldBytes, usedBytes = 12_000_000, 20_000_000

// program is a running testdata/holders.py. It waits for input while it is read.
type program struct {
	in      io.Writer
	out     *bufio.Scanner
	memory  *os.File
	symbols map[string]uint64
}

func start(t *testing.T, python string) *program {
	t.Helper()
	cmd := exec.Command(python, append([]string{"-S", "testdata/holders.py"}, Language.Symbols...)...)
	cmd.Env = []string{"PYTHONHASHSEED=0"}
	cmd.Stderr = os.Stderr
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	p := &program{in: in, out: bufio.NewScanner(out), symbols: map[string]uint64{}}
	p.out.Scan()
	addresses := strings.NewReader(p.out.Text())
	for _, name := range Language.Symbols {
		var address uint64
		if _, err := fmt.Fscan(addresses, &address); err != nil {
			t.Fatalf("read the address of %s: %v", name, err)
		}
		p.symbols[name] = address
	}
	var err error
	if p.memory, err = os.Open(fmt.Sprintf("/proc/%d/mem", cmd.Process.Pid)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.memory.Close() })
	return p
}

func (p *program) call(t *testing.T, function string) {
	t.Helper()
	if fmt.Fprintln(p.in, function); !p.out.Scan() {
		t.Fatalf("the program has ended in %s", function)
	}
}

func (p *program) ReadMemory(b []byte, address uint64) error {
	_, err := p.memory.ReadAt(b, int64(address))
	return err
}

// testLimits need less memory than heapLimits.
var testLimits = limits{work: heapLimits.work, nodes: 60_000}

func search(t *testing.T, m stacktrace.Memory, symbols map[string]uint64, used int64, l limits) *stacktrace.PythonHeap {
	t.Helper()
	heap, err := readHeap(m, symbols, used, l)
	if err != nil || heap.Python == nil {
		t.Fatalf("readHeap = %+v, %v; want the result of a search", heap, err)
	}
	return heap.Python
}

// summary returns the variables without their module, and the sum of their sizes.
func summary(heap *stacktrace.PythonHeap) (text string, bytes int64) {
	var all []string
	for _, v := range heap.Variables {
		name := strings.TrimPrefix(v.Name, "__main__.")
		all = append(all, strings.TrimSpace(fmt.Sprintf("%s %s %d %s", name, v.Type, v.Entries, v.EntryType)))
		bytes += v.Bytes
	}
	return strings.Join(all, ", "), bytes
}

// holderCases contains functions of testdata/holders.py. "|" separates the results of different
// versions.
var holderCases = []struct{ function, want string }{
	{"blobs", "HELD list 600 str"},
	{"keyed", "HELD dict 600 str"},
	{"number_keys", "HELD dict 600 str"},
	{"frozen", "HELD dict 600 str|HELD frozendict 600 str"},
	{"ordered", "HELD OrderedDict 600 str"},
	{"deque", "HELD deque 600 str"},
	{"texts", "HELD set 600 str"},
	{"wide_text", "HELD tuple 600 str"},
	{"buffer", "HELD bytearray 0"},
	{"arrays", "HELD list 600 array"},
	{"simple_queue", "HELD list 600 str|HELD SimpleQueue 600 str"},
	{"two", "HELD.content list 400 str, HELD.other dict 200 str"},
	{"text_subclass", "HELD.document list 600 str"},
	{"with_dict", "HELD.content list 600 str"},
	{"default_argument", "HELD[...] list 600 str"},
	{"coroutine", "inner().rows list 600 str"},
	{"coroutines", "HELD list 600 coroutine"},
	{"one_large_entry", "HELD[...] list 600 str"},
	{"named_in_inner_function", "HELD.only_here list 600 str"},
	{"data_as_name", "HELD[...] list 600 str"},
	{"bounded_cache", "HELD dict 600 _lru_list_elem"},
	{"thread_local", "HELD[...][...] list 600 str"},
	{"traceback", "HELD.__traceback__ traceback 0"},
	{"chain", "HELD Box 0"},
	{"linked_entries", "HELD list 600 Box"},
	{"shared_by_all", ""},
	{"shared_by_some", ""},
	{"exception_in_sample", ""},
	{"garbage", ""},
	{"everything", everything},
	{"in_call", "in_call().rows list 600 str"}, // it does not return
}

func TestVariableThatHoldsTheMemory(t *testing.T) {
	for version, python := range interpreters(t) {
		t.Run(version, func(t *testing.T) {
			p := start(t, python)
			for _, c := range holderCases {
				p.call(t, c.function)
				heap := search(t, p, p.symbols, usedBytes, testLimits)
				got, bytes := summary(heap)
				wrongSize := got != "" && math.Abs(float64(bytes)/heldBytes-1) > 0.5
				if !slices.Contains(strings.Split(c.want, "|"), got) || wrongSize || heap.Incomplete {
					t.Errorf("%s: got %+v, want a complete search with %q and about %d bytes",
						c.function, heap, c.want, heldBytes)
				}
				switch c.want {
				case "":
					checkFirstRound(t, p, c.function)
				case everything:
					recordHeap(t, version, p)
				}
			}
			if got := busyStacks(p, p.symbols); len(got) != 1 || got[0][0].Function != "in_call" || len(got[0]) != 2 {
				t.Errorf("busyStacks = %+v, want in_call and its caller", got)
			}
		})
	}
}

// checkFirstRound expects no variable in the smallest samples. A search that reaches its limit has
// no others.
func checkFirstRound(t *testing.T, p *program, function string) {
	t.Helper()
	g := newGraph(p, p.symbols, testLimits)
	g.addRoots()
	g.walk(firstSample)
	if found := g.holders(usedBytes); found != nil {
		t.Errorf("%s: the first round finds %.0f bytes in %s, want no variable",
			function, found[0].bytes, g.path(found[0].node))
	}
}
