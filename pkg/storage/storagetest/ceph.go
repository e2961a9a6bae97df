// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storagetest

import (
	"os/exec"
	"testing"
)

// StartCeph is like StartS3 with Ceph RGW, and with additional accounts as in S3Options. The
// objects are in memory, not in Dir. COREDUMP_CEPH is the path of serve.sh, which needs root. Only
// one can run in a network namespace.
func StartCeph(t testing.TB, users map[string]string) *S3 {
	t.Helper()
	script := program(t, "COREDUMP_CEPH", "ceph-trixie", "serve.sh")
	s := newS3(t)
	accounts := []string{s.AccessKey + ":" + s.SecretKey}
	for name, secret := range users {
		accounts = append(accounts, name+":"+secret)
	}
	s.Server = startServer(t, "http", func(addr string) *exec.Cmd {
		return exec.Command(script, append([]string{addr}, accounts...)...)
	})
	return s
}
