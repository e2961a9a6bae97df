// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"example.io/coredump/pkg/node/linux/cgroup"
)

const maxName = 128

// ErrName is wrapped if the name of an entry is invalid.
var ErrName = errors.New("invalid directory name of a dump")

// NewName returns a new name for the entry of a crash. Names begin with the time of the crash, so
// their order is that of the crashes. They end with a hash of the pod, so that FreeSpaceFor can
// count the entries of a pod without opening them. A collected file always gets the same name, so
// that a restart does not copy it again.
func NewName(m *Meta) string {
	var random [6]byte
	_, _ = rand.Read(random[:]) // never fails, see crypto/rand
	if m.Collected != nil && !m.Untrusted {
		sum := sha256.Sum256([]byte(m.Collected.Version))
		copy(random[:], sum[:])
	}
	return fmt.Sprintf("%011d-%d-%x-%s", max(0, m.CrashTime/1e9), max(0, m.HostPID), random, podHash(m))
}

// podHash returns the hash of the pod for the name of an entry. All processes without a known pod
// have the same value.
func podHash(m *Meta) string {
	if m.Collected != nil && !m.Untrusted {
		return hashUID(m.Collected.PodUID)
	}
	id, err := cgroup.Parse(m.Cgroup)
	if err != nil || !m.Verified || m.Untrusted {
		return "none"
	}
	return hashUID(id.PodUID)
}

func hashUID(uid string) string {
	sum := sha256.Sum256([]byte(uid))
	return hex.EncodeToString(sum[:6])
}

// podHashOf returns the hash of the pod in the name of an entry.
func podHashOf(name string) string { return name[strings.LastIndexByte(name, '-')+1:] }

// checkName accepts the names from NewName and similar ones. It rejects paths and hidden names.
func checkName(name string) error {
	ok := name != "" && len(name) <= maxName && name[0] != '.' && name[0] != '-'
	for i := 0; ok && i < len(name); i++ {
		c := name[i]
		ok = c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '.' || c == '-'
	}
	if !ok {
		return fmt.Errorf("%w: %.140q", ErrName, name)
	}
	return nil
}
