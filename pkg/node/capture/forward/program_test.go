// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package forward

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

func TestProgramGetsArgumentsAndDescriptors(t *testing.T) {
	dir := kerneltest.Dir(t)
	pidfd, err := unix.PidfdOpen(os.Getpid(), 0)
	if err != nil {
		required.Missing(t, err.Error())
	}
	fd := os.NewFile(uintptr(pidfd), "pidfd")
	defer fd.Close()
	t.Setenv("SECRET", "x")
	script := `cat >` + dir + `/core; { pwd; cat /proc/self/environ | tr '\0' '\n' | grep SECRET; readlink /proc/self/fd/3 | tr -d '0-9:[]'; ulimit -c; for a; do echo "$a"; done; } >` + dir + `/info`
	stream := io.NopCloser(bytes.NewReader(core()))
	err = Program{Args: []string{"/bin/sh", "-c", script, "sh", "a b", ""}, PIDFD: fd,
		Namespaces: "/proc/self/ns"}.Run(context.Background(), stream)
	must(t, err)
	if b, err := os.ReadFile(dir + "/core"); err != nil || !bytes.Equal(b, core()) {
		t.Errorf("%d bytes: %v", len(b), err)
	}
	info, _ := os.ReadFile(dir + "/info")
	if lines := strings.Split(string(info), "\n"); len(lines) != 6 || lines[0] != "/" || !strings.Contains(lines[1], "pidfd") || lines[3] != "a b" || lines[4] != "" {
		t.Errorf("the program printed %q, want the directory /, no environment, a pidfd, the core limit and both arguments",
			lines)
	}
}

// systemd-coredump passes its standard input to a service and exits.
func TestProgramCanPassStreamToAnotherProcess(t *testing.T) {
	dir := kerneltest.Dir(t)
	must(t, unix.Mkfifo(dir+"/gate", 0o600))
	script := `cd ` + dir + `; exec 4<&0; { read line <gate; cat <&4 >core; echo >done; } & echo $$ >pid.new; mv pid.new pid`
	stream, w, err := os.Pipe()
	must(t, err)
	go func() { defer w.Close(); w.Write(core()) }()
	go func() { // the reader starts after the program has ended
		for {
			if pid, err := os.ReadFile(dir + "/pid"); err == nil {
				if _, err := os.Stat("/proc/" + strings.TrimSpace(string(pid))); errors.Is(err, os.ErrNotExist) {
					break
				}
			}
			time.Sleep(time.Millisecond)
		}
		os.WriteFile(dir+"/gate", []byte("go\n"), 0)
	}()
	if err := (Program{Args: []string{"/bin/sh", "-c", script}, Namespaces: "/proc/self/ns"}).Run(t.Context(), stream); err != nil {
		t.Fatalf("Run = %v, want no error", err)
	}
	for { // the reader may still be writing the file
		if _, err := os.Stat(dir + "/done"); err == nil {
			break
		}
		time.Sleep(time.Millisecond)
	}
	if b, err := os.ReadFile(dir + "/core"); err != nil || !bytes.Equal(b, core()) {
		t.Errorf("%d bytes of %d, %v", len(b), len(core()), err)
	}
}

func TestStreamIsClosedIfTheProgramEndsEarly(t *testing.T) {
	r, w, err := os.Pipe() // stays open without data
	must(t, err)
	defer w.Close()
	if err := (Program{Args: []string{"/bin/true"}, Namespaces: "/proc/self/ns"}).Run(context.Background(), r); err != nil {
		t.Error(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r, w2, err := os.Pipe()
	must(t, err)
	defer w2.Close()
	cancel()
	if err := (Program{Args: []string{"/bin/sleep", "1000"}, Namespaces: "/proc/self/ns"}).Run(ctx, r); err == nil {
		t.Error("the program was not killed")
	}
	if err := (Program{Args: []string{"/no/such"}, Namespaces: "/proc/self/ns"}).Run(context.Background(), io.NopCloser(r)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Run of a missing program = %v, want ErrNotExist", err)
	}
}
