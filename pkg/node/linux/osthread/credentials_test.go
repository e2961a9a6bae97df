// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package osthread

import (
	"os"
	"reflect"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

func TestCredentialsApplyToOneThread(t *testing.T) {
	required.Root(t, "needs root to change credentials")
	read := func(proc string) (Credentials, error) {
		fd, err := unix.Open(proc, unix.O_PATH|unix.O_CLOEXEC, 0)
		if err != nil {
			return Credentials{}, err
		}
		defer unix.Close(fd)
		return ReadCredentials(fd)
	}
	want := Credentials{UID: 65534, GID: 65533, Groups: []uint32{5, 2000}}
	err := want.Run(func() error {
		got, err := read("/proc/thread-self")
		if err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("credentials of the thread: %+v, want %+v", got, want)
		}
		return err
	})
	required.NoError(t, err)
	if got, err := read("/proc/self"); err != nil || got.UID != 0 || got.Capabilities == 0 {
		t.Errorf("credentials of the main thread: %+v, %v", got, err)
	}
}

func FuzzCredentials(f *testing.F) {
	b, _ := os.ReadFile("/proc/self/status")
	f.Add(b)
	f.Add([]byte("Uid:\t1\t2\t3\t4\nGid:\t1\t2\t3\t4\nGroups:\t4 5 \nCapEff:\t000001ffffffffff\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := parseCredentials(b); err == nil && len(c.Groups) > len(b) {
			t.Errorf("parseCredentials = %+v, want at most %d groups, one for each byte", c, len(b))
		}
	})
}
