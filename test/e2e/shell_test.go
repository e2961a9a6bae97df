// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.io/coredump/test/pty"
)

// shell is a bash on a terminal, like that of a user.
type shell struct {
	// terminal is the user's side of the terminal. Closing it has the effect of closing the window.
	terminal *os.File
	commands *os.File
	// screen contains the whole output.
	screen output
	// printed receives the output of each command. It is closed when the shell ends.
	printed chan string
}

// endMark is the byte after the output of a command.
const endMark = 0x1e

// shellScript is the script that bash runs. It reads commands, each ending with a zero byte, from a
// separate descriptor, because the terminal is the input of the programs. $? is the exit code of
// the previous command.
const shellScript = `code=0; while IFS= read -r -d '' -u 3 command; do { (exit $code); eval "$command"; } 3<&-; code=$?; printf '\036'; done`

// newShell starts a shell with a home directory. The programs in bin of the home directory override
// those in path. The shell ends with the test.
func newShell(t *testing.T, home, path string) *shell {
	t.Helper()
	user, program := pty.Open(t, 160)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // programs would inherit that nohup(1) ignores it
	cmd := exec.CommandContext(t.Context(), "bash", "--norc", "--noprofile", "-c", shellScript)
	cmd.Dir = home
	cmd.Env = []string{"HOME=" + home, "PATH=" + home + "/bin:" + path, "TERM=xterm", "LC_ALL=C"}
	cmd.Stdin = program
	cmd.Stdout = program
	cmd.Stderr = program
	cmd.ExtraFiles = []*os.File{r}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	program.Close()
	r.Close()
	s := &shell{terminal: user, commands: w, printed: make(chan string)}
	ended := make(chan struct{})
	go func() {
		defer close(s.printed)
		for in := bufio.NewReader(io.TeeReader(user, &s.screen)); ; {
			piece, err := in.ReadString(endMark)
			if err != nil {
				return
			}
			select {
			case s.printed <- strings.TrimSuffix(piece, string(rune(endMark))):
			case <-ended:
			}
		}
	}()
	t.Cleanup(func() {
		close(ended)
		w.Close()
		user.Close() // running programs get SIGHUP
		_ = cmd.Wait()
	})
	return s
}

// run runs a command in the shell and returns its output.
func (s *shell) run(t *testing.T, command string) string {
	t.Helper()
	s.start(t, command)
	return s.end(t)
}

// start starts a command in the shell.
func (s *shell) start(t *testing.T, command string) {
	t.Helper()
	if _, err := s.commands.WriteString(command + "\x00"); err != nil {
		t.Fatal(err)
	}
}

// end waits until the command has ended and returns its output.
func (s *shell) end(t *testing.T) string {
	t.Helper()
	select {
	case out, there := <-s.printed:
		if !there {
			t.Fatalf("the shell ended:\n%s", s.screen.String())
		}
		return out
	case <-time.After(2 * waitTimeout):
		t.Fatalf("the command did not end:\n%s", s.screen.String())
	}
	return ""
}

// awaitText waits until the screen contains the text n times.
func (s *shell) awaitText(t *testing.T, text string, n int) {
	t.Helper()
	await(t, func(context.Context) error {
		if seen := s.screen.String(); strings.Count(seen, text) < n {
			return fmt.Errorf("no %q on\n%s", text, seen)
		}
		return nil
	})
}

// typeKeys sends key presses.
func (s *shell) typeKeys(t *testing.T, keys string) {
	t.Helper()
	if _, err := s.terminal.WriteString(keys); err != nil {
		t.Fatal(err)
	}
}

// output collects the output of a running program.
type output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}
