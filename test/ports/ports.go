// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package ports selects the ports for the servers that tests start.
package ports

import (
	"fmt"
	"runtime"
	"strconv"
	"syscall"
)

// Reserve returns a free TCP port of the loopback interface. On Linux, the kernel assigns it to no
// other listener or connection until this process ends, so a server can start late, or restart. The
// server must set SO_REUSEADDR, as those in Go and Node.js do.
//
// The reservation is a socket that is bound, but does not listen; see SO_REUSEADDR in socket(7).
func Reserve() (string, error) {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return "", fmt.Errorf("reserve a port: %w", err)
	}
	syscall.CloseOnExec(socket)
	port, err := bind(socket)
	if err != nil {
		_ = syscall.Close(socket)
		return "", fmt.Errorf("reserve a port: %w", err)
	}
	if runtime.GOOS != "linux" { // other systems would refuse the server, too
		_ = syscall.Close(socket)
	}
	return strconv.Itoa(port), nil
}

// bind binds a socket to a free port, and returns that.
func bind(socket int) (int, error) {
	if err := syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return 0, err
	}
	if err := syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return 0, err
	}
	address, err := syscall.Getsockname(socket)
	if err != nil {
		return 0, err
	}
	return address.(*syscall.SockaddrInet4).Port, nil
}
