// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"cmp"
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// simulated describes a simulated crash.
type simulated struct {
	// dumpable is the value of %d in core_pattern. The default is 1; 2 is that of a setuid program.
	dumpable string
	// cut is the number of bytes after which the core ends. 0 is the whole core.
	cut int
	// kill ends corepipe with SIGKILL instead of the end of the core.
	kill bool
	// forbidsCores gives the process a hard limit of 0 for cores.
	forbidsCores bool
	// deathTest aborts a child with the executable of its parent. With lowersCores, the child has
	// set its soft limit for cores to 0.
	deathTest, lowersCores bool
	// logDir is the pod's directory in /var/log/pods. crash sets it.
	logDir string
}

// corepipe returns the command that the kernel runs for the crash of a process.
func (r *recording) corepipe(t *testing.T, process *os.Process, pidfd *os.File, c simulated) *exec.Cmd {
	t.Helper()
	values := map[string]string{
		"%P": strconv.Itoa(process.Pid), "%p": "7", "%I": strconv.Itoa(process.Pid), "%i": "7", "%F": "3", "%u": "0", "%g": "0", "%s": "11",
		"%t": strconv.FormatInt(time.Now().Unix(), 10), "%d": "1", "%c": "-1", "%C": "0", "%h": "node-1", "%f": "tiny", "%e": "tiny", "%E": "!srv!app!tiny",
	}
	if c.dumpable != "" {
		values["%d"] = c.dumpable
	}
	if c.deathTest {
		values["%s"] = "6"
	}
	words := strings.Fields(strings.TrimPrefix(r.pattern(t), "|"))
	for i, w := range words[1:] {
		words[i+1] = values[w]
	}
	// The kubelet's log directory exists only in the mount namespace of this command.
	script := `mount -t tmpfs logs /var/log && mkdir -p "/var/log/pods/$0" && exec "$@"`
	cmd := exec.Command("unshare", append([]string{"--mount", "sh", "-c", script, c.logDir}, words...)...)
	cmd.ExtraFiles = []*os.File{pidfd}
	return cmd
}

// crash runs corepipe as the kernel does for the crash of a process in the container of a pod.
func (r *recording) crash(t *testing.T, pod string, c simulated) {
	t.Helper()
	process, pidfd := r.victim(t, pod, c)
	if c.forbidsCores {
		required.NoError(t, unix.Prlimit(process.Pid, unix.RLIMIT_CORE, &unix.Rlimit{}, nil))
	}
	core, err := os.ReadFile(r.core)
	if err != nil {
		t.Fatal(err)
	}
	if c.cut > 0 {
		core = core[:c.cut]
	}
	c.logDir = r.namespace + "_" + pod + "_" + r.uids[pod]
	cmd := r.corepipe(t, process, pidfd, c)
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		_, err = stdin.Write(core)
	}
	if err != nil {
		t.Fatal(err)
	}
	if c.kill {
		r.begun(t)
		_ = cmd.Process.Kill()
	}
	stdin.Close()
	if err := cmd.Wait(); (err != nil) != c.kill {
		t.Errorf("corepipe: %v", err)
	}
}

// buildForking builds a program whose child prints its ID. With an argument, the child first sets
// its soft limit for cores to 0. Both end with their input.
const buildForking = `gcc -static -o forking -x c - <<'END'
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>
int main(int argc, char **argv) {
	setrlimit(RLIMIT_CORE, &(struct rlimit){1024, 1024});
	if (!fork()) {
		setrlimit(RLIMIT_CORE, &(struct rlimit){argc > 1 ? 0 : 1024, 1024});
		dprintf(1, "%d\n", getpid());
	}
	getchar();
}
END`

// victim starts the process of a simulated crash.
func (r *recording) victim(t *testing.T, pod string, c simulated) (*os.Process, *os.File) {
	t.Helper()
	if !c.deathTest {
		return r.process(t, pod, r.tiny())
	}
	dir := shortTempDir(t)
	shell(t, dir, "", buildForking)
	parent := rooted(filepath.Join(dir, "forking"))
	if c.lowersCores {
		parent.Args = append(parent.Args, "lower")
	}
	input, err := parent.StdinPipe()
	required.NoError(t, err)
	output, err := parent.StdoutPipe()
	required.NoError(t, err)
	r.process(t, pod, parent)
	var pid int
	_, err = fmt.Fscanln(output, &pid)
	required.NoError(t, err)
	fd, err := unix.PidfdOpen(pid, 0)
	required.NoError(t, err)
	pidfd := os.NewFile(uintptr(fd), "pidfd")
	t.Cleanup(func() {
		input.Close()
		_, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1) // until it has left the cgroup
		pidfd.Close()
	})
	child, err := os.FindProcess(pid)
	required.NoError(t, err)
	return child, pidfd
}

// begun waits until a part of an incoming dump is on the disk. Its size can be smaller than what
// corepipe has read, because zeros at the end are a hole.
func (r *recording) begun(t *testing.T) {
	t.Helper()
	for end := time.Now().Add(waitTimeout); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		found, _ := filepath.Glob(filepath.Join(r.data, "node/.spool/incoming/*/core"))
		for _, name := range found {
			if info, err := os.Stat(name); err == nil && info.Size() > 0 {
				return
			}
		}
	}
	t.Fatal("corepipe has not written any part of the dump")
}

// tiny returns a command that waits.
func (r *recording) tiny() *exec.Cmd { return rooted(r.program, "wait") }

// rooted returns the command of a static program. In its own root directory, its crash context does
// not list the mounts of this machine.
func rooted(program string, args ...string) *exec.Cmd {
	cmd := exec.Command("/"+filepath.Base(program), args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: filepath.Dir(program)}
	return cmd
}

// process starts a command in the cgroup of the container of a pod, until the end of the test.
func (r *recording) process(t *testing.T, pod string, cmd *exec.Cmd) (*os.Process, *os.File) {
	t.Helper()
	container := kerneltest.ContainerCgroup(t, filepath.Join("burstable", "pod"+r.uids[pod]), r.containers[pod])
	cgroup, err := os.Open(container)
	if err != nil {
		t.Fatal(err)
	}
	defer cgroup.Close()
	pidfd := -1
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.UseCgroupFD = true
	cmd.SysProcAttr.CgroupFD = int(cgroup.Fd())
	cmd.SysProcAttr.PidFD = &pidfd
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	file := os.NewFile(uintptr(pidfd), "pidfd")
	t.Cleanup(func() { file.Close() })
	return cmd.Process, file
}

// held is a simulated crash. Its core describes a running process, so that corepipe can read it
// from the memory.
type held struct {
	process  *os.Process
	corepipe *exec.Cmd
	core     []byte
	// released is closed when corepipe has closed its input.
	released chan struct{}
}

// hold starts corepipe for a process. The core has only the given memory.
func (r *recording) hold(t *testing.T, process *os.Process, pidfd *os.File, memory ...corefiletest.Mapping) *held {
	t.Helper()
	h := &held{process: process, corepipe: r.corepipe(t, process, pidfd, simulated{}), released: make(chan struct{})}
	h.core = corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{{TID: 7}},
		Mappings: memory,
	})
	in, out, err := os.Pipe()
	required.NoError(t, err)
	defer in.Close()
	h.corepipe.Stdin = in
	required.NoError(t, h.corepipe.Start())
	t.Cleanup(func() { _ = h.corepipe.Process.Kill(); _ = h.corepipe.Wait() })
	go func() {
		defer close(h.released)
		defer out.Close()
		_, _ = out.Write(h.core) // fails at the release
		for closed := []unix.PollFd{{Fd: int32(out.Fd())}}; closed[0].Revents == 0; {
			_, _ = unix.Poll(closed, -1)
		}
	}()
	return h
}

// end ends the process after its release, and waits for corepipe.
func (h *held) end(t *testing.T) {
	t.Helper()
	<-h.released
	required.NoError(t, h.process.Kill())
	required.NoError(t, h.corepipe.Wait())
}

// mappings returns the mappings of a process. As in a core of the kernel, only the writable ones
// have their content, and files their first page.
func mappings(t *testing.T, pid int) (all []corefiletest.Mapping) {
	t.Helper()
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	required.NoError(t, err)
	memory, err := os.Open(fmt.Sprintf("/proc/%d/mem", pid))
	required.NoError(t, err)
	defer memory.Close()
	for line := range strings.Lines(string(maps)) {
		var m corefiletest.Mapping
		var end uint64
		var permissions string
		_, err := fmt.Sscanf(line, "%x-%x %s %x", &m.Start, &end, &permissions, &m.Offset)
		required.NoError(t, err)
		m.Size = end - m.Start
		m.Exec = strings.Contains(permissions, "x")
		if i := strings.Index(line, "/"); i >= 0 {
			m.Path = strings.TrimSpace(line[i:])
		}
		if strings.HasPrefix(permissions, "rw") {
			m.Bytes = make([]byte, m.Size)
		} else if m.Path != "" && m.Offset == 0 {
			m.Bytes = make([]byte, os.Getpagesize())
		}
		if m.Bytes != nil {
			_, err = memory.ReadAt(m.Bytes, int64(m.Start))
			required.NoError(t, err)
		}
		all = append(all, m)
	}
	return all
}

// largestMapping returns the largest writable mapping of a process, with its content.
func largestMapping(t *testing.T, pid int) corefiletest.Mapping {
	t.Helper()
	m := slices.MaxFunc(mappings(t, pid), func(a, b corefiletest.Mapping) int { return len(a.Bytes) - len(b.Bytes) })
	return corefiletest.Mapping{Start: m.Start, Size: m.Size, Bytes: m.Bytes}
}

// fillSpool lets a quarantined entry use bytes of --spool-size, until remove is called.
func (r *recording) fillSpool(t *testing.T, bytes int64) (remove func()) {
	t.Helper()
	dir := filepath.Join(r.data, "node/.spool/aside/filler")
	shell(t, r.data, "", fmt.Sprintf("mkdir %s && fallocate -l %d %[1]s/core", dir, bytes))
	return func() { required.NoError(t, os.RemoveAll(dir)) }
}
