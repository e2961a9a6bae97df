// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

var namesOfThreads = []string{"worker", "two words", `a\nb\`, "a\nb", `"/><x>`, "\xff\x1b[31m", "123456789012345"}

// startNamedThreads prints the line that the file must contain for each thread.
func startNamedThreads() {
	for _, name := range namesOfThreads {
		go func() {
			runtime.LockOSThread()
			text := append([]byte(name), 0)
			if err := unix.Prctl(unix.PR_SET_NAME, uintptr(unsafe.Pointer(&text[0])), 0, 0, 0); err != nil {
				panic(err)
			}
			fmt.Printf("%d %q\n", unix.Gettid(), name)
			select {}
		}()
	}
	time.Sleep(time.Hour)
}

func TestNamesOfThreadsHaveTheIDsOfTheirNamespace(t *testing.T) {
	const inChild = "COREDUMP_TEST_NAMED_THREADS"
	if os.Getenv(inChild) != "" {
		startNamedThreads()
	}
	required.Root(t, "needs root to create a PID namespace")
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
	cmd.Env = []string{inChild + "=1"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWPID}
	out, err := cmd.StdoutPipe()
	must(t, err)
	p := start(t, cmd)
	var want []string
	for lines := bufio.NewScanner(out); len(want) < len(namesOfThreads) && lines.Scan(); {
		want = append(want, lines.Text()+"\n")
	}
	w := saveFiles(t, p, DefaultFiles, false)
	got, err := w.ReadFile(spool.ContextDir+"/proc/threads", maxProcFile)
	must(t, err)
	for _, line := range want {
		if !strings.Contains("\n"+string(got), "\n"+line) {
			t.Errorf("no line %q in\n%s", line, got)
		}
	}
	if len(want) != len(namesOfThreads) || !strings.HasPrefix(string(got), "1 ") {
		t.Errorf("%d lines, first thread %.20q", len(want), got)
	}
}
