// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

var (
	// ErrFailed is wrapped if a process crashed, but corepipe did not write to the spool.
	ErrFailed = errors.New("corepipe cannot store core dumps")
	// errNotStarted is the failure if the kernel has not started corepipe. The kernel looks for it
	// in the file system of the machine, and not in a container.
	errNotStarted = fmt.Errorf("%w: the kernel cannot start it. If this node is a container, as with kind, k3d or minikube, "+
		"the kernel looks for corepipe outside of the node: use capture.mode=none, or share the directories as in examples/kind.yaml. "+
		"On other nodes, the kernel starts no core handlers, or a security policy forbids this one", ErrFailed)
)

const (
	// patternFile shows the core_pattern of the host in each container.
	patternFile = "/proc/sys/kernel/core_pattern"
	// timeout is the maximum time for a test. It only ends on an overloaded node.
	timeout = 30 * time.Second
)

// Test lets a child process crash.
type Test struct {
	// Program is the path of corepipe, which crashes if its only argument is Argument.
	Program string
	// Pattern is the core_pattern that starts corepipe.
	Pattern string
	// Dir is the directory of the installed corepipe, and Spool that of the spool.
	Dir, Spool string
}

// Run returns nil if corepipe could write to the spool. It returns an error that wraps ErrFailed if
// it could not. One such result is no proof: the kernel may have had no memory or no free slot for
// corepipe. Any other error means that the test was not possible.
func (t *Test) Run(ctx context.Context) error {
	if err := t.checkPattern(); err != nil {
		return err
	}
	in, err := t.prepare()
	if err != nil {
		return fmt.Errorf("prepare test crash: %w", err)
	}
	defer in.Close()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, t.Program, Argument)
	cmd.Stdin = in
	cmd.Env = []string{}
	err = cmd.Run() // the kernel keeps the process until corepipe has ended
	if cmd.ProcessState == nil {
		return fmt.Errorf("start test crash: %w", err)
	}
	status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus)
	if !ok || status.Signal() != syscall.SIGABRT {
		return fmt.Errorf("the process for the test did not crash: %w", errors.Join(err, ctx.Err()))
	}
	result := t.result()
	if result == nil {
		return nil
	}
	if err := t.checkPattern(); err != nil {
		return err
	}
	if !status.CoreDump() { // the kernel sets this flag also if the core handler reads nothing
		return errNotStarted
	}
	return result
}

// checkPattern returns an error if the kernel does not start this corepipe. The crash would then
// reach another core handler.
func (t *Test) checkPattern() error {
	b, err := os.ReadFile(patternFile)
	if err != nil {
		return fmt.Errorf("read core_pattern: %w", err)
	}
	if got := strings.TrimSuffix(string(b), "\n"); got != t.Pattern {
		return fmt.Errorf("core_pattern is %q instead of %q", got, t.Pattern)
	}
	return nil
}
