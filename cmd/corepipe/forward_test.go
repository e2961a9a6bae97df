// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/test/kerneltest"
)

// The tests in this file compare what the kernel does with what corepipe does for it.

const nobody = 65534

// forwardTo makes corepipe the core handler of this machine, and forwards crashes of the host to
// the original core_pattern. It returns both patterns.
func forwardTo(t *testing.T, original string) (patterns [2]string) {
	t.Helper()
	newHost(t, func(c *capture.Config) { c.Forward = original })
	return [2]string{original, kerneltest.Get(t, "kernel/core_pattern")}
}

// crashAs runs a script that crashes, in a directory and with the given UID and GID.
func crashAs(t *testing.T, dir string, id uint32, script string) {
	t.Helper()
	cmd := kerneltest.Shell(dir, script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: id, Groups: []uint32{id}}}
	kerneltest.Crash(t, cmd)
}

func isComplete(core []byte) bool {
	h, err := corefile.ReadHeader(bytes.NewReader(core))
	return err == nil && h.PromisedSize == int64(len(core))
}

func TestProgramRunsLikeFromTheKernel(t *testing.T) {
	dir := kerneltest.Dir(t)
	script := "#!/bin/sh\ncat >" + dir + `/core
{ pwd; cat /proc/$$/environ | tr '\0' '\n'; cat /proc/$$/oom_score_adj; ulimit -c; ulimit -Sn; id -u; echo $#; for a; do echo "<$a>"; done
readlink /proc/$$/fd/3; cat /proc/$$/limits /proc/$$/cgroup
# Not /proc/$$: a shell that waits for a child may have blocked all signals for a moment.
exec grep -E "Cap|Sig[BI]|Seccomp|NoNew" /proc/self/status; } >` + dir + `/info
`
	must(t, os.WriteFile(filepath.Join(dir, "p"), []byte(script), 0o755))
	var info [2]string
	for i, p := range forwardTo(t, "|"+dir+"/p  %u %e %Q -s%s x%%%d %h %E %c %F end") {
		kerneltest.Set(t, "kernel/core_pattern", p)
		crashAs(t, "/", nobody, `printf 'a  b' >/proc/$$/comm; ulimit -c 7; kill -SEGV $$`)
		b, err := os.ReadFile(filepath.Join(dir, "info"))
		must(t, err)
		info[i] = string(b)
		core, err := os.ReadFile(filepath.Join(dir, "core"))
		if err != nil || !isComplete(core) {
			t.Errorf("%q: %d bytes, %v", p, len(core), err)
		}
		must(t, os.Remove(filepath.Join(dir, "core")))
		must(t, os.Remove(filepath.Join(dir, "info")))
	}
	if info[0] != info[1] || !strings.Contains(info[0], "<a  b>\n<>\n<-s11>\n<x%1>\n") {
		t.Errorf("from corepipe:\n%s\nfrom the kernel:\n%s", info[1], info[0])
	}
}

func TestFileIsLikeThatOfTheKernel(t *testing.T) {
	patterns := forwardTo(t, "core.%e.%s.%u")
	for _, c := range []struct {
		id     uint32
		script string
	}{
		{0, "ulimit -c unlimited; kill -SEGV $$"},
		{nobody, "ulimit -c unlimited; kill -SEGV $$"},
		{nobody, "ulimit -c 0; kill -SEGV $$"},
		{nobody, "ulimit -c 160; kill -SEGV $$"},
		{nobody, "ulimit -c unlimited; ln -s /etc/passwd core.sh.11.65534; kill -SEGV $$"},
		{nobody, "ulimit -c unlimited; cd /; kill -SEGV $$"},
	} {
		var seen [2]string
		for i, p := range patterns {
			dir := kerneltest.DirOf(t, int(c.id))
			kerneltest.Set(t, "kernel/core_pattern", p)
			crashAs(t, dir, c.id, c.script)
			files, err := os.ReadDir(dir)
			must(t, err)
			for _, f := range files {
				var st unix.Stat_t
				must(t, unix.Lstat(filepath.Join(dir, f.Name()), &st))
				core, err := os.ReadFile(filepath.Join(dir, f.Name()))
				must(t, err)
				seen[i] += fmt.Sprintf("%s %o %d:%d complete: %v", f.Name(), st.Mode, st.Uid, st.Gid, isComplete(core))
			}
		}
		if seen[0] != seen[1] {
			t.Errorf("%v: %q, but the kernel writes %q", c, seen[1], seen[0])
		}
		t.Log(c.script, seen[1])
	}
}

// Services of a host can have their own mount namespace and root directory. For such a process, the
// link points into its root directory.
func TestChrootedProcessGetsFileInItsRoot(t *testing.T) {
	root := kerneltest.DirOf(t, nobody)
	forwardTo(t, "/../../link/core")
	out, err := exec.Command("unshare", "--mount", "/bin/sh", "-ec", `
cd `+root+`
mkdir c usr bin lib lib64
chmod 777 c
ln -s /c link
for d in usr bin lib lib64; do mount --bind /$d $d; done
chroot --userspec=65534:65534 . /bin/sh -c 'cd /c; ulimit -c unlimited; kill -SEGV $$' || true
`).CombinedOutput()
	if err != nil {
		t.Fatalf("crash in a chroot: %v: %s", err, out)
	}
	if st, err := os.Stat(filepath.Join(root, "c", "core")); err != nil || st.Size() == 0 || st.Sys().(*syscall.Stat_t).Uid != nobody {
		t.Errorf("Stat of the core = %v, %v; want a file with content and the owner %d", st, err, nobody)
	}
}
