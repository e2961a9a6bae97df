// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/crash"
)

const (
	// crasher is the program that crashes. hack/demo.sh has compiled it from crasherSource.
	crasher       = "_output/demo/crasher"
	crasherSource = "test/crash/crasher/main.go"
	// recording contains another program with that name, and its core; see recorded/record.sh.
	recording = "hack/demo/recorded/crash.tar.gz"
)

// getCore returns a core and its architecture, as in GOARCH, and says where it comes from. It
// leaves the executable "crasher" and its source in the empty directory dir. It needs no privilege,
// and changes no kernel setting.
func getCore(ctx context.Context, dir string) (core []byte, arch string, err error) {
	run := func(program string, args ...string) error {
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Stderr = os.Stderr
		return cmd.Run()
	}
	if core, err = crashIn(dir); err == nil {
		say("A program has crashed, and the kernel has written its core.")
		return core, runtime.GOARCH, run("cp", crasher, crasherSource, dir)
	}
	say("The demo cannot get a new core here: %v.\n"+
		"# It uses a recorded core of a small program. All further steps are real.", err)
	if err := run("tar", "--no-same-owner", "-xzmf", recording, "-C", dir); err != nil {
		return nil, "", fmt.Errorf("extract %s: %w", recording, err)
	}
	core, err = readAndRemove(filepath.Join(dir, "core"))
	return core, "amd64", err
}

// crashIn crashes a program in the empty directory dir, and returns its core. It crashes nothing
// unless the kernel would write the core there, because a core handler would report the crash.
func crashIn(dir string) ([]byte, error) {
	var limit unix.Rlimit
	pattern, err := os.ReadFile("/proc/sys/kernel/core_pattern")
	if err := errors.Join(err, unix.Getrlimit(unix.RLIMIT_CORE, &limit)); err != nil {
		return nil, err
	}
	if err := checkSettings(strings.TrimSpace(string(pattern)), limit.Max); err != nil {
		return nil, err
	}
	program, err := filepath.Abs(crasher)
	if err != nil {
		return nil, err
	}
	if _, err := crash.Run(dir, program); err != nil {
		return nil, err
	}
	files, _ := os.ReadDir(dir)
	if len(files) != 1 {
		return nil, fmt.Errorf("the kernel has written %d files to %s instead of one", len(files), dir)
	}
	return readAndRemove(filepath.Join(dir, files[0].Name()))
}

func readAndRemove(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	return content, errors.Join(err, os.Remove(path))
}

// checkSettings returns an error unless core_pattern and the hard limit on the size of cores allow
// a whole core in the working directory of a process; see core(5).
func checkSettings(pattern string, hardLimit uint64) error {
	if pattern == "" || strings.ContainsAny(pattern, "/|@") {
		return fmt.Errorf("core_pattern is %q, and not a plain file name", pattern)
	}
	if hardLimit != unix.RLIM_INFINITY {
		return fmt.Errorf("ulimit -Hc limits cores to %d bytes", hardLimit)
	}
	return nil
}
