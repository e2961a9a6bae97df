// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// Most of these tests use real crashes. The test program also acts as corepipe, depending on its
// name, and as the process that crashes.
const (
	corepipeName = "corepipe"
	crashEnv     = "COREPIPE_TEST_CRASH"
	// lateEnv makes corepipe believe that it has started an hour ago.
	lateEnv = "COREPIPE_TEST_LATE"
	// volumeEnv contains the directory for mapFile. reserveEnv makes the process reserve 100 GiB.
	volumeEnv, reserveEnv = "COREPIPE_TEST_VOLUME", "COREPIPE_TEST_RESERVE"
)

func TestMain(m *testing.M) {
	switch {
	case filepath.Base(os.Args[0]) == corepipeName && os.Getenv(lateEnv) != "":
		if err := run(time.Now().Add(-time.Hour), os.Args[1:]); err != nil {
			panic(err)
		}
		os.Exit(0)
	case filepath.Base(os.Args[0]) == corepipeName:
		main()
		saveStatus()
		os.Exit(0)
	case os.Getenv(containerEnv) != "":
		runInContainer(os.Getenv(containerEnv))
	case os.Getenv(crashEnv) != "":
		runCrash(os.Getenv(crashEnv))
	}
	os.Exit(m.Run())
}

var must = required.NoError

// statusFile is a file in the directory of corepipe. If it exists, corepipe writes its
// oom_score_adj and its status to it before it ends; see proc(5).
const statusFile = "status"

func saveStatus() {
	f, err := os.OpenFile(filepath.Join(filepath.Dir(os.Args[0]), statusFile), os.O_WRONLY, 0)
	if err != nil {
		return
	}
	for _, name := range []string{"/proc/self/oom_score_adj", "/proc/self/status"} {
		b, _ := os.ReadFile(name)
		_, _ = f.Write(b)
	}
}

// runCrash allocates memory, prints its address, waits for a byte on standard input, and crashes.
// The parameter is the content of the memory (random, file or zeros) and its size in MiB.
func runCrash(memory string) {
	var content string
	var mib int
	_, err := fmt.Sscan(memory, &content, &mib)
	if err != nil {
		panic(err)
	}
	b := reserve(mib << 20)
	switch content {
	case "random":
		_, _ = seeded(mib).Read(b)
	case "file":
		b = mapFile(mib)
	case "zeros": // present pages, so that the copy takes time
		b[0] = 1
		_ = unix.Madvise(b, unix.MADV_HUGEPAGE)
		_ = unix.Madvise(b, unix.MADV_POPULATE_READ)
	}
	if os.Getenv(reserveEnv) != "" {
		reserve(100 * gib)[0] = 1
	}
	if name := os.Getenv(slowEnv); name != "" {
		if err := mapSlowFile(name); err != nil {
			panic(err)
		}
	}
	fmt.Printf("%d\n", uintptr(unsafe.Pointer(&b[0])))
	_, _ = os.Stdin.Read(make([]byte, 1))
	kerneltest.Segfault()
}

func reserve(size int) []byte {
	b, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_NORESERVE)
	if err != nil {
		panic(err)
	}
	return b
}

// mapFile maps a file into the memory of the process, which has not loaded its pages yet. The core
// includes it by default, because the file has no name.
func mapFile(mib int) []byte {
	fd, err := unix.Open(os.Getenv(volumeEnv), unix.O_TMPFILE|unix.O_RDWR, 0o600)
	if err != nil {
		panic(err)
	}
	f := os.NewFile(uintptr(fd), "memory")
	if _, err := io.CopyN(f, seeded(mib), int64(mib)<<20); err != nil {
		panic(err)
	}
	b, err := unix.Mmap(fd, 0, mib<<20, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	return b
}

func seeded(seed int) *rand.ChaCha8 { return rand.NewChaCha8([32]byte{byte(seed)}) }

// host represents this machine with corepipe as its core handler.
type host struct {
	t      *testing.T
	dir    string
	config capture.Config
	spool  *spool.Spool
	// cgroup is that of a container in a pod. It is empty if the kernel does not start corepipe.
	cgroup string
	last   *victim // from start
}

const podPrefix = "0d5f3b5c-5d0a-4f0e-9d3b-"

// victimPod is the UID of the pod in which processes crash.
var victimPod = podPrefix + fmt.Sprintf("%012x", os.Getpid())

var containerID = strings.Repeat("c0", 32)

// newHost makes corepipe the core handler of this machine until the test ends.
func newHost(t *testing.T, configure ...func(*capture.Config)) *host {
	t.Helper()
	kerneltest.Configure(t, "", "16")
	h := install(t, configure...)
	h.cgroup = kerneltest.ContainerCgroup(t, "pod"+victimPod, containerID)
	kerneltest.Set(t, "kernel/core_pattern", "|"+filepath.Join(h.dir, corepipeName)+" "+capture.Specifiers)
	return h
}

// install installs corepipe and its configuration in a new directory.
func install(t *testing.T, configure ...func(*capture.Config)) *host {
	t.Helper()
	dir, err := os.MkdirTemp("", "cp") // short, because core_pattern has at most 127 bytes
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	h := &host{t: t, dir: dir, config: capture.DefaultConfig()}
	t.Cleanup(func() { h.eventually("corepipe has ended", func() bool { return h.corepipePID() == 0 }) })
	h.config.Spool = filepath.Join(dir, "spool")
	h.config.MinFreeInodes = 0
	h.config.AnswerTimeout = capture.Duration(patience)
	h.config.Deadline = capture.Duration(patience)
	for _, f := range configure {
		f(&h.config)
	}
	b, err := h.config.Encode()
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, capture.ConfigFile), b, 0o600))
	program, err := os.ReadFile("/proc/self/exe")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, corepipeName), program, 0o700))
	h.spool, err = spool.Open(h.config.Spool)
	must(t, err)
	t.Cleanup(func() { h.spool.Close() })
	return h
}

// victim is a process that crashes when the test calls crash.
type victim struct {
	cmd  *exec.Cmd
	in   io.WriteCloser
	addr uint64
}

// start starts a victim in the container, with additional environment variables. For memory, see
// runCrash.
func (h *host) start(memory string, env ...string) *victim {
	h.t.Helper()
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(env, crashEnv+"="+memory)
	return h.startCommand(cmd)
}

// startCommand starts a victim in the container, and waits until it has printed an address.
func (h *host) startCommand(cmd *exec.Cmd) *victim {
	h.t.Helper()
	v := &victim{cmd: cmd}
	kerneltest.StartIn(h.t, h.cgroup, v.cmd)
	var err error
	v.in, err = v.cmd.StdinPipe()
	must(h.t, err)
	out, err := v.cmd.StdoutPipe()
	must(h.t, err)
	must(h.t, v.cmd.Start())
	h.t.Cleanup(func() { _ = v.cmd.Process.Kill(); _ = v.cmd.Wait() })
	line, err := bufio.NewReader(out).ReadString('\n')
	must(h.t, err)
	v.addr, err = strconv.ParseUint(strings.TrimSpace(line), 10, 64)
	must(h.t, err)
	h.last = v
	return v
}

// crash starts a victim, lets it crash, and waits until the kernel has released it.
func (h *host) crash(memory string) *victim {
	h.t.Helper()
	v := h.start(memory)
	v.crash()
	v.wait()
	return v
}

func (v *victim) crash() { _, _ = v.in.Write([]byte{1}) }

// wait waits for the end of the victim and returns its signal.
func (v *victim) wait() syscall.Signal {
	_ = v.cmd.Wait()
	return v.cmd.ProcessState.Sys().(syscall.WaitStatus).Signal()
}

// freeze freezes the container until the test ends.
func (h *host) freeze() {
	h.t.Helper()
	freeze := filepath.Join(h.cgroup, "cgroup.freeze")
	if err := os.WriteFile(freeze, []byte("1"), 0); err != nil {
		required.Missing(h.t, "cannot freeze a cgroup: "+err.Error())
	}
	h.t.Cleanup(func() { _ = os.WriteFile(freeze, []byte("0"), 0) })
}

// patience is the timeout for operations that must not time out.
const patience = 2 * time.Minute

// eventually waits until f returns true.
func (h *host) eventually(what string, f func() bool) {
	h.t.Helper()
	for end := time.Now().Add(patience); !f(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			h.t.Fatalf("%s: not true after %s", what, patience)
		}
	}
}

// entry waits until an entry is ready. There must be only one.
func (h *host) entry() (*spool.Entry, *spool.Meta, *spool.Outcome) {
	h.t.Helper()
	var names []string
	h.eventually("an entry is ready", func() bool {
		var err error
		names, err = h.spool.Ready()
		must(h.t, err)
		return len(names) > 0
	})
	if len(names) > 1 {
		h.t.Fatalf("entries: %v", names)
	}
	e, err := h.spool.Entry(names[0])
	must(h.t, err)
	h.t.Cleanup(func() { e.Close() })
	m, err := e.Meta()
	must(h.t, err)
	o, err := e.Outcome()
	must(h.t, err)
	return e, m, o
}

// noEntry fails the test unless the spool is empty.
func (h *host) noEntry() {
	h.t.Helper()
	if u, err := h.spool.Usage(); err != nil || u.Entries != 0 {
		h.t.Errorf("the spool has %d entries, %v", u.Entries, err)
	}
}

// corepipePID returns the PID of a running corepipe, or 0.
func (h *host) corepipePID() int {
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, d := range dirs {
		if exe, _ := os.Readlink(d + "/exe"); exe == filepath.Join(h.dir, corepipeName) {
			pid, _ := strconv.Atoi(filepath.Base(d))
			return pid
		}
	}
	return 0
}

// killCorepipe sends a signal to the running corepipe.
func (h *host) killCorepipe(signal syscall.Signal) {
	h.t.Helper()
	pid := h.corepipePID()
	if pid == 0 { // would be this test
		h.t.Fatal("corepipe has ended")
	}
	must(h.t, unix.Kill(pid, signal))
}
