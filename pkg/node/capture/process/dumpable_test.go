// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

func TestDumpableIsKnownForAllUsers(t *testing.T) {
	required.Root(t, "needs root to change the user")
	program, err := os.Open(stacktest.Compile(t, "dumpable.c", `
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
int main(int argc, char **argv) {
	if (prctl(PR_SET_DUMPABLE, atoi(argv[1]))) return 1;
	puts("ready");
	fflush(stdout);
	return getchar();
}`))
	must(t, err)
	defer program.Close()
	ids := []syscall.SysProcIDMap{{ContainerID: 0, HostID: 100000, Size: 65536}}
	for name, attributes := range map[string]syscall.SysProcAttr{
		"root":                {},
		"user":                {Credential: &syscall.Credential{Uid: 1000, Gid: 1000}},
		"root in a namespace": {Credential: &syscall.Credential{}, Cloneflags: syscall.CLONE_NEWUSER, UidMappings: ids, GidMappings: ids},
		"user in a namespace": {Credential: &syscall.Credential{Uid: 7}, Cloneflags: syscall.CLONE_NEWUSER, UidMappings: ids, GidMappings: ids},
	} {
		for value, want := range map[string]bool{"0": false, "1": true} {
			cmd := exec.Command("/proc/self/fd/3", value)
			cmd.ExtraFiles = []*os.File{program}
			cmd.SysProcAttr = &attributes
			in, _ := cmd.StdinPipe()
			out, _ := cmd.StdoutPipe()
			must(t, cmd.Start())
			_, err := out.Read(make([]byte, 6))
			must(t, err)
			p, err := OpenRunning(cmd.Process.Pid)
			must(t, err)
			for method, dumpable := range map[string]func() (bool, error){"this kernel": p.Dumpable, "older kernels": p.dumpableByAccess} {
				if got, err := dumpable(); got != want || err != nil {
					t.Errorf("%s with PR_SET_DUMPABLE %s, method of %s: got %t, %v; want %t", name, value, method, got, err, want)
				}
			}
			p.Close()
			in.Close()
			_ = cmd.Wait()
		}
	}
}
