// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"bytes"
	"context"
	"debug/elf"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// This file has the steps of TestStoredDataHasAllForms that need more than a simulated crash.

// mountDumpDir creates a pod that mounts the whole dump directory.
func (r *recording) mountDumpDir(t *testing.T) {
	t.Helper()
	shared.admin(t, "run", "whole", "-n", r.namespace, "--image=example/app:1", "--overrides="+fmt.Sprintf(
		`{"spec": {"nodeName": "node-1", "volumes": [{"name": "dumps", "hostPath": {"path": %q}}], "containers": [
		{"name": "app", "image": "example/app:1", "volumeMounts": [{"name": "dumps", "mountPath": "/cores"}]}]}}`,
		filepath.Join(r.data, "node")))
}

// buildCallback builds a program without source lines. It waits in a function that a library with
// lines has called. Without frame pointers, two registers are enough for its stack trace.
const buildCallback = `
echo 'void run_loop(void (*handle)(void)) { handle(); }' > loop.c
echo 'int pause(void); void run_loop(void (*)(void));
	void on_order(void) { pause(); }
	int main(void) { run_loop(on_order); }' > server.c
gcc -fomit-frame-pointer -g -shared -fPIC -o libloop.so loop.c
gcc -fomit-frame-pointer -o server server.c "$PWD/libloop.so"`

// storeCallback stores the record of a crash in a callback, under a hard limit of 0 for cores. It
// begins and ends without a node handler, because corepipe has little time for the stack trace of a
// core that the node handler has rejected.
func (r *recording) storeCallback(t *testing.T) {
	t.Helper()
	dir := shortTempDir(t)
	shell(t, dir, "", buildCallback)
	process, pidfd := r.process(t, "checkout", exec.Command(filepath.Join(dir, "server")))
	required.NoError(t, unix.Prlimit(process.Pid, unix.RLIMIT_CORE, &unix.Rlimit{}, nil))
	r.crashPaused(t, process, pidfd)

	const records, reason = "bucket/_crashes/*/*/*.json", `"reason":"ulimit"`
	h := r.start(t, "file://"+filepath.Join(r.data, "bucket"))
	r.awaitText(t, h, records, reason)
	r.drainedEntries(t, h)
	record := shell(t, r.data, "", "grep -h '"+reason+"' "+records)
	var c v1alpha1.PodCrash
	required.NoError(t, json.Unmarshal([]byte(record), &c))
	contains(t, record, `"function":"on_order"`, fmt.Sprintf(`"rule":%d`, frames.Current))
	alias := signature.Callback(signature.Group(frames.Fourth, &c))
	if !slices.Contains(c.Status.Summary.Group.EarlierSignatures, alias) {
		t.Errorf("the record lacks %s, the alias of its group by the fourth rule:\n%s", alias, record)
	}
}

// crashPaused runs corepipe for a process that calls pause. The core lacks the content of large
// mappings, so that the data of a release stays small.
func (r *recording) crashPaused(t *testing.T, process *os.Process, pidfd *os.File) {
	t.Helper()
	thread := pausedThread(t, process.Pid)
	memory := mappings(t, process.Pid)
	root, err := os.Readlink(fmt.Sprintf("/proc/%d/root", process.Pid))
	required.NoError(t, err)
	for i, m := range memory {
		memory[i].Path = strings.TrimPrefix(m.Path, strings.TrimSuffix(root, "/")) // as the kernel writes it
		if m.Size > 1<<20 {
			memory[i].Bytes = nil
		}
	}
	corepipe := r.corepipe(t, process, pidfd, simulated{})
	corepipe.Stdin = bytes.NewReader(corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{thread}, Mappings: memory,
	}))
	required.NoError(t, corepipe.Run())
}

// pausedThread waits until a process has called pause, and returns its registers; see
// proc_pid_syscall(5).
func pausedThread(t *testing.T, pid int) corefiletest.Thread {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	thread := corefiletest.Thread{TID: 7}
	required.NoError(t, cluster.Poll(ctx, func(context.Context) error {
		call, err := os.ReadFile(fmt.Sprintf("/proc/%d/syscall", pid))
		if err == nil {
			var arg uint64 // 34 is pause on x86-64
			_, err = fmt.Sscanf(string(call), "34 %v %v %v %v %v %v %v %v",
				&arg, &arg, &arg, &arg, &arg, &arg, &thread.SP, &thread.PC)
		}
		return err
	}))
	return thread
}

// buildLarge builds a program that fills a little more memory than the beginning of a direct upload
// needs, and prints it.
const buildLarge = `echo 'char m[66 << 20]; long write(int, void *, long);
	int main(void) { __builtin_memset(m, 7, sizeof m); write(1, m, sizeof m); }' | gcc -static -o large -x c -`

// storeBeginning lets a direct upload end at a page that only the kernel can read, so that the node
// stores its beginning. The spool must be full. The entry stays until the node handler is killed.
func (r *recording) storeBeginning(t *testing.T, h *cluster.NodeHandler) {
	t.Helper()
	dir := shortTempDir(t)
	shell(t, dir, "", buildLarge)
	process, pidfd := r.filled(t, "claim", rooted(filepath.Join(dir, "large")))
	unreadable := corefiletest.Mapping{Start: 0x10000, Size: 4096, Bytes: make([]byte, 4096)}
	c := r.hold(t, process, pidfd, unreadable, largestMapping(t, process.Pid))
	<-c.released // corepipe now waits for the end of the process
	keepSockets(t, c.corepipe.Process.Pid)
	c.end(t)
	r.awaitText(t, h, "node/.spool/ready/*/stored", fmt.Sprint(len(c.core), " "))
}

// keepSockets duplicates the sockets of corepipe until the end of the test. The node handler leaves
// an entry alone while that connection is open.
func keepSockets(t *testing.T, pid int) {
	t.Helper()
	pidfd, err := unix.PidfdOpen(pid, 0)
	required.NoError(t, err)
	defer unix.Close(pidfd)
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	for _, link := range links {
		if target, _ := os.Readlink(link); strings.HasPrefix(target, "socket:") {
			fd, _ := strconv.Atoi(filepath.Base(link))
			duplicate, err := unix.PidfdGetfd(pidfd, fd, 0)
			required.NoError(t, err)
			t.Cleanup(func() { unix.Close(duplicate) })
		}
	}
}

// replaceSpools creates the directory unsafe, with a second node. corepipe has renamed two of its
// spools, because others could write to them. The dump of the first is already in the new spool.
func (r *recording) replaceSpools(t *testing.T) {
	t.Helper()
	u := *r
	u.data = filepath.Join(r.data, "unsafe")
	shell(t, r.data, "", "mkdir -p unsafe/node unsafe/host && echo core > "+r.proc+"/kernel/core_pattern")
	u.start(t, "file://"+t.TempDir()).Kill()
	path := filepath.Join(u.data, "node", ".spool")
	for range 2 {
		u.crash(t, "checkout", simulated{})
		required.NoError(t, os.Chmod(path, 0o777))
	}
	u.crash(t, "checkout", simulated{})
	renamed, err := spool.Unsafe(path)
	if err != nil || len(renamed) != 2 {
		t.Fatalf("corepipe has renamed the spools %q, want two; %v", renamed, err)
	}
	s, err := spool.Open(path)
	required.NoError(t, err)
	defer s.Close()
	_, err = s.RecoverUnsafe(renamed[0])
	required.NoError(t, err)
}

// setUpNode runs the init container node-setup of mode file. The directory run replaces
// /run/coredump.
func (r *recording) setUpNode(t *testing.T) {
	t.Helper()
	manifest, err := os.ReadFile(filepath.Join(shared.repo, "artifacts/components/node-setup/init-container.yaml"))
	required.NoError(t, err)
	var handlers appsv1.DaemonSet
	required.NoError(t, yaml.Unmarshal(manifest, &handlers))
	script := handlers.Spec.Template.Spec.InitContainers[0].Command[2]
	paths := strings.NewReplacer(" /proc/sys/kernel/", " ", " /var/coredump", " .", " /run/coredump", " "+r.data+"/run")
	shell(t, t.TempDir(), "", "mkdir "+r.data+"/run && echo core > core_pattern\n"+paths.Replace(script))
}
