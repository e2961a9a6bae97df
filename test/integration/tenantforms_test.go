// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/storage/drivers/file"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/pkg/util/debugid"
	"example.io/coredump/test/required"
)

// storeTenant is a step of TestStoredDataHasAllForms. It creates the directory tenant, with another
// store and its node. The namespace of that data is restored, and then deleted under a hold.
func (r *recording) storeTenant(t *testing.T) {
	t.Helper()
	n := newRecording(t, "recorded-tenant")
	n.data = filepath.Join(r.data, "tenant")
	shell(t, r.data, "", "mkdir -p tenant/bucket tenant/node tenant/host")
	store := "file://" + filepath.Join(n.data, "bucket")
	n.storeDebugFile(t, store)
	n.storeUnsupportedGo(t, store)
	n.storeUncaughtError(t, store)
	n.restoreAndHold(t, store)
	const noGracePeriod = `"0001-01-01T00:00:00Z"`
	for files, fields := range map[string][]string{
		"bucket/_gc/*.json":                {`"maxCrashAge":`, `"missingNamespaces":`, noGracePeriod},
		"bucket/_gc/history/*/*/*":         {`"inherited":`},
		"bucket/_gc/holds/*/*.json":        nil,
		"bucket/_gc/restored/*/*/*/*.json": nil,
		"bucket/_crashes/*/*/*.json":       {`"unsupportedRuntime":"Go 1.99"`},
		"bucket/recorded-tenant/web-0/*/*": {`"unsupportedGo"`},
		"node/.spool/exits.json":           {`"bug":`},
		"$(find host -name '*.json')":      {`"minFreePercent": 1,`},
	} {
		contains(t, shell(t, n.data, "", "zstd -dcf "+files), fields...) // fails without a file
	}
}

// storeDebugFile stores a crash of a stripped program, with its debug file.
func (r *recording) storeDebugFile(t *testing.T, store string) {
	t.Helper()
	dir := shortTempDir(t)
	shell(t, dir, "", `echo 'void _start(void) { __asm__("mov $34, %eax; syscall"); } // pause' > server.c
		gcc -g -static -nostdlib -fomit-frame-pointer -Wl,--build-id -o server server.c
		objcopy --only-keep-debug server server.debug && objcopy --strip-all --add-gnu-debuglink=server.debug server
		chmod a+rx .`)
	h := r.start(t, store, "--store-modules")
	process, pidfd := r.process(t, "checkout", rooted(filepath.Join(dir, "server")))
	r.crashPaused(t, process, pidfd)
	r.awaitText(t, h, "bucket/_modules/*/*/"+debugid.Prefix+"*.json", `"sha256"`)
	r.drainedEntries(t, h)
}

// storeUnsupportedGo stores a crash and an OOM kill of a program with an unsupported Go.
// The record of the kill is written here, because it needs a process at its memory limit.
func (r *recording) storeUnsupportedGo(t *testing.T, store string) {
	t.Helper()
	source := filepath.Join(t.TempDir(), "main.go")
	const program = `package main; import "syscall"; func init() { for { syscall.Pause() } }; func main() {}`
	required.NoError(t, os.WriteFile(source, []byte(program), 0o600))
	h := r.start(t, store)
	process, pidfd := r.process(t, "web-0", rooted(stacktest.AsFutureGo(t, stacktest.BuildGo(t, source))))
	r.crashPaused(t, process, pidfd)
	r.awaitText(t, h, "bucket/"+r.namespace+"/web-0/app/*.json", "version 1.99 of Go")
	r.drainedEntries(t, h)

	bucket, err := file.Open(filepath.Join(r.data, "bucket"), file.Options{})
	required.NoError(t, err)
	c := clustertest.OOMKill.Record(shared.newCrash(t, r.namespace, time.Now()))
	heap := &v1alpha1.HeapProfile{Language: v1alpha1.OtherLanguage, UnsupportedRuntime: "Go 1.99"}
	c.Spec.Process.Exit.Memory = &v1alpha1.MemoryUsage{Heap: heap}
	storagetest.PutExit(t, bucket, crashKey(t, c), c, "loading")
}

// storeUncaughtError lets the container of the pod loop exit with an error of Python.
func (r *recording) storeUncaughtError(t *testing.T, store string) {
	t.Helper()
	const pod = "loop"
	logs, socket := t.TempDir(), filepath.Join(shortTempDir(t), "cri")
	runtime := serveRuntime(t, socket)
	h := r.start(t, store, "--capture-exits", "--capture-exit-logs",
		"--cri-endpoint=unix://"+socket, "--pod-logs="+logs)
	end := time.Now().UTC()
	start := end.Add(-time.Minute).UnixNano()
	log := fmt.Sprintf("%s_%s_%s/app/0.log", r.namespace, pod, r.uids[pod])
	const writeLog = `mkdir -p $(dirname %[1]s) && printf '%[2]s stderr F %%s\n' 'Traceback (most recent call last):' \
		'  File "/app/mail.py", line 18, in <module>' "KeyError: 'price'" > %[1]s`
	shell(t, logs, "", fmt.Sprintf(writeLog, log, end.Format(time.RFC3339Nano)))
	runtime.ended.Store(&cri.ContainerStatus{
		Id: r.containers[pod], State: cri.ContainerState_CONTAINER_EXITED, ExitCode: 1, Reason: "Error",
		CreatedAt: start, StartedAt: start, FinishedAt: end.UnixNano(), LogPath: "/var/log/pods/" + log,
		Metadata: &cri.ContainerMetadata{Name: "app"}, Image: &cri.ImageSpec{Image: "example/app:1"}, ImageRef: "1",
		Labels: map[string]string{
			"io.kubernetes.pod.namespace": r.namespace, "io.kubernetes.pod.name": pod,
			"io.kubernetes.pod.uid": r.uids[pod], "io.kubernetes.container.name": "app",
		},
	})
	const terminate = `[{"op": "replace", "path": "/status/containerStatuses/0/state", "value": {"terminated":
		{"exitCode": 1, "reason": "Error", "containerID": "containerd://%s", "finishedAt": %q}}}]`
	shared.admin(t, "patch", "pod", pod, "-n", r.namespace, "--subresource=status", "--type=json",
		"--patch", fmt.Sprintf(terminate, r.containers[pod], end.Format(time.RFC3339)))
	r.awaitText(t, h, "bucket/_crashes/*/*/*.json", "KeyError")
	r.awaitText(t, h, "node/.spool/exits.json", `"bug":`)
	r.drainedEntries(t, h)
}

// restoreAndHold restores the data into a new namespace, and deletes that under a hold. The last
// run of gc also lowers maxCrashAge.
func (r *recording) restoreAndHold(t *testing.T, store string) {
	t.Helper()
	gc := func(want string, args ...string) {
		t.Helper()
		args = append([]string{"--store=" + store, "--max-age=30d", "--max-crash-age=365d"}, args...)
		out, _ := shared.system.GC(t.Context(), args...) // a waiting limit fails the run
		contains(t, out, want)
	}
	gc("exitCode=0")
	earlier := shared.tenant(t, r.namespace)
	shared.admin(t, "delete", "pods", "--all", "--force", "-n", r.namespace) // no kubelet ends them
	shared.recreate(t, r.namespace, "recorded-heir")
	gc("Gave the data of "+earlier, "--restore-namespace="+earlier)
	shared.admin(t, "delete", "namespace", r.namespace, "--timeout=120s")
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	required.NoError(t, os.WriteFile(policy, []byte("namespaces: {"+r.namespace+": {hold: true}}"), 0o600))
	gc("lowered limit waits", "--config="+policy, "--max-crash-age=90d")
}

// oneExit is a container runtime with at most one container, which has ended.
type oneExit struct {
	cri.UnimplementedRuntimeServiceServer
	ended atomic.Pointer[cri.ContainerStatus]
}

// serveRuntime serves a oneExit at a socket until the test ends.
func serveRuntime(t *testing.T, socket string) *oneExit {
	t.Helper()
	listener, err := net.Listen("unix", socket)
	required.NoError(t, err)
	runtime, server := &oneExit{}, grpc.NewServer()
	cri.RegisterRuntimeServiceServer(server, runtime)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return runtime
}

func (*oneExit) Version(context.Context, *cri.VersionRequest) (*cri.VersionResponse, error) {
	return &cri.VersionResponse{RuntimeName: "containerd", RuntimeVersion: "2", Version: "0.1.0", RuntimeApiVersion: "v1"}, nil
}

func (o *oneExit) ListContainers(context.Context, *cri.ListContainersRequest) (*cri.ListContainersResponse, error) {
	list := &cri.ListContainersResponse{}
	if s := o.ended.Load(); s != nil {
		c := &cri.Container{Id: s.Id, PodSandboxId: "sandbox", State: s.State, CreatedAt: s.CreatedAt, Labels: s.Labels}
		list.Containers = append(list.Containers, c)
	}
	return list, nil
}

func (o *oneExit) ContainerStatus(context.Context, *cri.ContainerStatusRequest) (*cri.ContainerStatusResponse, error) {
	return &cri.ContainerStatusResponse{Status: o.ended.Load()}, nil
}

func (*oneExit) PodSandboxStatus(context.Context, *cri.PodSandboxStatusRequest) (*cri.PodSandboxStatusResponse, error) {
	return &cri.PodSandboxStatusResponse{Status: &cri.PodSandboxStatus{
		Id: "sandbox", Metadata: &cri.PodSandboxMetadata{Name: "pod", Namespace: "ns", Uid: "1"}, CreatedAt: 1,
	}}, nil
}
