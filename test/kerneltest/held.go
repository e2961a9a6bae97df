// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package kerneltest

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/test/required"
)

// Held is a crashed process that the kernel holds until Finish, because it still writes the core.
type Held struct {
	PID int
	// Core contains the headers and notes of the core, and everything after Finish.
	Core *os.File
	// Memory and Pages are /proc/PID/mem and /proc/PID/pagemap.
	Memory, Pages *os.File
	t             testing.TB
	stream        *os.File
	ended         chan error
}

// HoldCrashes locks the kernel settings until the test ends, and returns a function that runs a
// program which crashes. env contains additional environment variables.
func HoldCrashes(t testing.TB) func(env []string, program ...string) *Held {
	t.Helper()
	dir := Dir(t)
	fifo := filepath.Join(dir, "core")
	handler := filepath.Join(dir, "handler")
	required.NoError(t, unix.Mkfifo(fifo, 0o600))
	required.NoError(t, os.WriteFile(handler, []byte("#!/bin/sh\nexec cat >"+fifo+"\n"), 0o700))
	Configure(t, "|"+handler, "16")
	return func(env []string, program ...string) *Held { return hold(t, fifo, env, program) }
}

func hold(t testing.TB, fifo string, env, program []string) *Held {
	t.Helper()
	cmd := exec.Command(program[0], program[1:]...)
	cmd.Env = append(os.Environ(), env...)
	stream, err := unix.Open(fifo, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	required.NoError(t, err)
	required.NoError(t, cmd.Start())
	h := &Held{PID: cmd.Process.Pid, t: t, ended: make(chan error, 1), stream: os.NewFile(uintptr(stream), fifo)}
	go func() {
		err := cmd.Wait()
		if fd, err := unix.Open(fifo, unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0); err == nil {
			unix.Close(fd) // if it did not crash, this ends the wait for its core
		}
		h.ended <- err // only now, because the test can then use the fifo for another process
	}()
	required.NoError(t, pollInput(stream, -1)) // until the core begins; the end of the file would be reported before
	if h.Core, err = os.Create(filepath.Join(t.TempDir(), "core")); err != nil {
		t.Fatal(err)
	}
	head := corefile.NewParser()
	defer head.Close()
	for !head.HeadDone() {
		if _, err := io.CopyN(io.MultiWriter(h.Core, head), h.stream, 4096); err != nil {
			t.Fatalf("%v: no core: %v", program, err)
		}
	}
	if h.Memory, err = os.Open(fmt.Sprintf("/proc/%d/mem", h.PID)); err != nil {
		t.Fatal(err)
	}
	if h.Pages, err = os.Open(fmt.Sprintf("/proc/%d/pagemap", h.PID)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		h.Finish()
		h.Core.Close()
		h.Memory.Close()
		h.Pages.Close()
	})
	return h
}

// pollInput waits until fd is readable, for at most timeout milliseconds, or for ever with -1.
func pollInput(fd, timeout int) error {
	for {
		if _, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, timeout); err != unix.EINTR {
			return err
		}
	}
}

// Finish copies the rest of the core, and waits until the process has ended.
func (h *Held) Finish() {
	if h.stream == nil {
		return
	}
	if _, err := io.Copy(h.Core, h.stream); err != nil {
		h.t.Error(err)
	}
	h.stream.Close()
	h.stream = nil
	<-h.ended
}
