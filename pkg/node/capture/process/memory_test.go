// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"os"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

// secret is not on a stack, so its address does not change.
var secret = []byte("memory of another tenant")

func TestReadExclusiveIgnoresTheNextProcessWithTheID(t *testing.T) {
	if _, err := unix.ProcessVMReadv(os.Getpid(), nil, nil, 0); err != nil {
		required.Missing(t, "a seccomp profile forbids process_vm_readv: "+err.Error())
	}
	address := uint64(uintptr(unsafe.Pointer(&secret[0])))
	got := make([]byte, len(secret))
	own, err := OpenRunning(os.Getpid())
	required.NoError(t, err)
	defer own.Close()
	if n := own.ReadExclusive(got, address); string(got[:n]) != string(secret) {
		t.Errorf("ReadExclusive returns %q, want %q", got[:n], secret)
	}

	cmd := sleep()
	ended := start(t, cmd)
	kill(cmd)
	ended.tid = own.tid // as if this process had got the ID
	if n := ended.ReadExclusive(got, address); n != 0 {
		t.Errorf("ReadExclusive returns %q for a process that has ended, want nothing", got[:n])
	}
}
