// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ports

import (
	"net"
	"testing"

	"example.io/coredump/test/required"
)

// listen opens and closes a listener, and returns its address.
func listen(t *testing.T, address string) string {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	required.NoError(t, err)
	defer listener.Close()
	return listener.Addr().String()
}

func TestPortStaysReservedWhileItsServerIsStopped(t *testing.T) {
	reserved := map[string]bool{}
	for range 100 {
		port, err := Reserve()
		required.NoError(t, err)
		reserved[listen(t, "127.0.0.1:"+port)] = true
	}
	// Linux prefers about 7,000 ports. Without the reservation, about 14 of these would collide.
	for range 1000 {
		if address := listen(t, "127.0.0.1:0"); reserved[address] {
			t.Fatalf("another listener got %s, want a port that is not reserved", address)
		}
	}
}
