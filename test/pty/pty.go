// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package pty opens terminals for tests.
package pty

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// Open returns both ends of a new terminal; see pts(4). The test closes program when it has passed
// it on. Closing user has the effect of closing the window.
func Open(t testing.TB, columns uint16) (user, program *os.File) {
	t.Helper()
	user, program, err := New(columns)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(program.Close(), user.Close()) })
	return user, program
}

// New is Open outside of a test. The caller closes both ends.
func New(columns uint16) (user, program *os.File, err error) {
	user, err = os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		return nil, nil, err
	}
	if program, err = otherEnd(user, columns); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("prepare the terminal: %w", err), user.Close())
	}
	return user, program, nil
}

func otherEnd(user *os.File, columns uint16) (*os.File, error) {
	control, err := user.SyscallConn() // with user.Fd, Close would wait for Read
	if err != nil {
		return nil, err
	}
	number := 0
	set := func(fd uintptr) {
		if number, err = unix.IoctlGetInt(int(fd), unix.TIOCGPTN); err == nil {
			err = unix.IoctlSetPointerInt(int(fd), unix.TIOCSPTLCK, 0)
		}
		if err == nil {
			err = unix.IoctlSetWinsize(int(fd), unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: columns})
		}
	}
	if e := control.Control(set); e != nil || err != nil {
		return nil, errors.Join(e, err)
	}
	return os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
}
