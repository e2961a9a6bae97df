// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import "testing"

func TestOwnPodIsThatOfTheMountedHostsFile(t *testing.T) {
	const uid = "8f0e2a3c-0d5c-4b3a-9f0e-2a3c0d5c4b3a"
	for target, want := range map[string]string{"/etc/hosts": uid, "/host/run/rootfs/etc/hosts": ""} {
		mounts := "612 590 254:0 /var/lib/kubelet/pods/" + uid + "/etc-hosts " + target + " rw,relatime - ext4 /dev/sda rw\n"
		if got := podUIDIn([]byte(mounts)); got != want {
			t.Errorf("podUIDIn(%q) = %q, want %q", mounts, got, want)
		}
	}
}
