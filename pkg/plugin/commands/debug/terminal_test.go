// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/pty"
)

// pluginEnv is set if a test has started the test program as the plugin.
const pluginEnv = "COREDUMP_TEST_PLUGIN"

func TestMain(m *testing.M) {
	if os.Getenv(pluginEnv) != "" {
		a := cli.New()
		a.ProgramCache = ""
		os.Exit(a.Run(context.Background(), clustertest.Root(a, Command), os.Args[1:]))
	}
	os.Exit(m.Run())
}

// Ctrl-C interrupts a command of the debugger, but not the session. When the session ends, no
// process and no file remains.
func TestDebugInATerminal(t *testing.T) {
	_, _, core := stacktest.CrashInLibrary(t)
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	for name, end := range map[string]func(terminal *os.File, plugin *os.Process) error{
		"quit":            func(terminal *os.File, _ *os.Process) error { _, err := terminal.WriteString("quit\n"); return err },
		"SIGTERM":         func(_ *os.File, plugin *os.Process) error { return plugin.Signal(syscall.SIGTERM) },
		"closed terminal": func(terminal *os.File, _ *os.Process) error { return terminal.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			user, program := pty.Open(t, 200)
			cmd := exec.Command(os.Args[0], "--server="+c.HTTP.URL, "--namespace=shop", "debug", "checkout")
			cmd.Env = append(os.Environ(), pluginEnv+"=1", "TMPDIR="+dir, "TERM=dumb")
			cmd.Stdin = program
			cmd.Stdout = program
			cmd.Stderr = program
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
			err := cmd.Start()
			program.Close()
			if err != nil {
				t.Fatal(err)
			}
			var output []byte
			expect := func(text string) {
				t.Helper()
				b := make([]byte, 1<<10)
				for !bytes.Contains(output, []byte(text)) {
					n, err := user.Read(b)
					if err != nil {
						t.Fatalf("no %q: %v: %s", text, err, output)
					}
					output = append(output, b[:n]...)
				}
				_, output, _ = bytes.Cut(output, []byte(text))
			}
			expect("checkout_total (p=0x0)")
			expect("(gdb) ")
			fmt.Fprintln(user, `while 1`)
			fmt.Fprintln(user, `echo running\n`)
			fmt.Fprintln(user, `end`)
			expect("\nrunning")
			fmt.Fprint(user, "\x03")
			expect("(gdb) ")
			fmt.Fprintln(user, "frame function main")
			expect("server.c:1")
			if err := end(user, cmd.Process); err != nil {
				t.Fatal(err)
			}
			if name != "closed terminal" {
				_, _ = io.Copy(io.Discard, user) // until no process uses the terminal
			}
			_ = cmd.Wait()
			if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
				t.Errorf("remaining files: %v, %v", left, err)
			}
		})
	}
}
