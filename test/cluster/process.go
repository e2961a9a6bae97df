// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"
)

// stopTimeout is the time that a process has to end after SIGTERM before it is killed.
const stopTimeout = 20 * time.Second

// Process is a child process that writes its output to a file. The kernel kills it when this
// program ends, even after SIGKILL.
type Process struct {
	Name string
	// Log is the file with the output.
	Log string

	cmd  *exec.Cmd
	done chan struct{}
	err  error // set before done is closed
}

// StartProcess starts a program. Its environment contains only env, PATH, HOME and GODEBUG.
func StartProcess(dir, name string, env []string, path string, args ...string) (*Process, error) {
	p := &Process{Name: name, Log: filepath.Join(dir, name+".log"), done: make(chan struct{})}
	log, err := os.OpenFile(p.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	p.cmd = exec.Command(path, args...)
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	p.cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "GODEBUG=" + os.Getenv("GODEBUG")}, env...)
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}

	started := make(chan error)
	go func() {
		// The kernel sends Pdeathsig when the thread that forked ends (prctl(2)), so this goroutine
		// keeps its thread until the child has ended.
		runtime.LockOSThread()
		started <- p.cmd.Start()
		p.err = p.cmd.Wait()
		close(p.done)
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	return p, nil
}

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Signal sends a signal to the process.
func (p *Process) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Kill sends SIGKILL and waits until the process has ended.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill()
	<-p.done
}

// Stop sends SIGTERM, then SIGKILL after stopTimeout, and waits until the process has ended. It
// returns the error of the process.
func (p *Process) Stop() error {
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.done:
	case <-time.After(stopTimeout):
		p.Kill()
		return fmt.Errorf("%s did not end within %s of SIGTERM", p.Name, stopTimeout)
	}
	return p.err
}

// WaitFor calls ready until it returns nil, the process has ended, or ctx is done.
func (p *Process) WaitFor(ctx context.Context, ready func(context.Context) error) error {
	err := Poll(ctx, func(ctx context.Context) error {
		select {
		case <-p.done:
			return errEnded
		default:
			return ready(ctx)
		}
	})
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", p.Name, err, p.Tail())
	}
	return nil
}

var errEnded = errors.New("the process has ended")

// Tail returns the end of the log.
func (p *Process) Tail() string {
	data, _ := os.ReadFile(p.Log)
	return string(data[max(0, len(data)-4000):])
}

// CopyLogs copies the logs of a cluster and its store from dir to the directory logs.
func CopyLogs(dir, logs string) error {
	for _, pattern := range []string{"*.log", "*/s3server.log"} {
		files, _ := filepath.Glob(filepath.Join(dir, pattern))
		for _, f := range files {
			if _, err := output(exec.Command("cp", f, logs)); err != nil {
				return err
			}
		}
	}
	return nil
}

// pollInterval is the first interval between the calls of Poll. Long waits have up to five times
// that, because the calls take CPU time from the programs that they wait for.
const pollInterval = 100 * time.Millisecond

// Poll calls check until it returns nil. If ctx is done first, Poll returns the last error.
func Poll(ctx context.Context, check func(context.Context) error) error {
	start := time.Now()
	for {
		err := check(ctx)
		if err == nil || errors.Is(err, errEnded) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w; last: %w", context.Cause(ctx), err)
		case <-time.After(min(pollInterval+time.Since(start)/30, 5*pollInterval)):
		}
	}
}
