// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

const cgroupRoot = "/sys/fs/cgroup"

// idleNode is a container runtime with containers that sleep in real cgroups.
type idleNode struct {
	runtimeapi.UnimplementedRuntimeServiceServer
	socket     string
	containers []*runtimeapi.Container
	lists      atomic.Int64
	// reads is an inotify instance that watches memory.stat of a container.
	reads    int
	cleanups []func()
}

func (n *idleNode) start(ctx context.Context, socket string) (err error) {
	dir, limitFile := memoryCgroups()
	for _, name := range []string{"coredump-bench", "kubepods", "burstable"} { // where no kubelet removes them
		dir = n.cgroup(dir, name)
	}
	var last string
	for i := range idleContainers {
		uid := fmt.Sprintf("00000000-0000-4000-8000-%012d", i)
		c := idleContainer(uid)
		n.containers = append(n.containers, c)
		pod := n.cgroup(dir, "pod"+uid)
		n.cgroup(pod, c.PodSandboxId)
		last = n.cgroup(pod, c.Id)
		cmd := exec.CommandContext(ctx, "sh", "-ec", `echo 268435456 >"$0/$1"; echo 0 >"$0/cgroup.procs"; exec sleep 1000`, last, limitFile)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		cmd.Stderr = os.Stderr
		if err := cmd.Start(); err != nil {
			return err
		}
		n.cleanups = append(n.cleanups, func() { _ = errors.Join(cmd.Process.Kill(), cmd.Wait()) })
	}
	if n.reads, err = unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC); err != nil {
		return err
	}
	n.cleanups = append(n.cleanups, func() { _ = unix.Close(n.reads) })
	if _, err := unix.InotifyAddWatch(n.reads, last+"/memory.stat", unix.IN_OPEN); err != nil {
		return fmt.Errorf("create cgroups with the memory controller, which needs root: %w", err)
	}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	n.socket = socket
	server := grpc.NewServer()
	runtimeapi.RegisterRuntimeServiceServer(server, n)
	n.cleanups = append(n.cleanups, server.Stop)
	go func() { _ = server.Serve(listener) }()
	return nil
}

// cgroup creates a cgroup. start notices a failure when it opens a file of the last one.
func (n *idleNode) cgroup(parent, name string) string {
	dir := filepath.Join(parent, name)
	_ = os.WriteFile(parent+"/cgroup.subtree_control", []byte("+memory"), 0) // only in v2
	_ = os.Mkdir(dir, 0o755)
	n.cleanups = append(n.cleanups, func() { _ = os.Remove(dir) })
	return dir
}

func (n *idleNode) stop() {
	for _, cleanup := range slices.Backward(n.cleanups) {
		cleanup()
	}
}

// checkSampled returns an error if the node handler has not read the memory of the last container.
func (n *idleNode) checkSampled() error {
	if _, err := unix.Read(n.reads, make([]byte, 4096)); err != nil {
		return fmt.Errorf("the node handler has not read memory.stat: %w", err)
	}
	return nil
}

// idleContainer returns a container with the labels and annotations that the kubelet sets.
func idleContainer(uid string) *runtimeapi.Container {
	id := func(kind string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(kind+uid))) }
	const prefix = "io.kubernetes."
	return &runtimeapi.Container{
		Id: id("container"), PodSandboxId: id("sandbox"), State: runtimeapi.ContainerState_CONTAINER_RUNNING, CreatedAt: 1,
		Metadata: &runtimeapi.ContainerMetadata{Name: container}, ImageRef: "sha256:" + id("image"), ImageId: "sha256:" + id("image"),
		Image: &runtimeapi.ImageSpec{Image: "sha256:" + id("image"), UserSpecifiedImage: "registry.example.com/shop/checkout:1.2.3"},
		Labels: map[string]string{
			prefix + "container.name": container, prefix + "pod.name": pod + uid[24:], prefix + "pod.namespace": namespace, prefix + "pod.uid": uid,
		},
		Annotations: map[string]string{
			prefix + "container.hash": "1a2b3c4d", prefix + "container.restartCount": "0", prefix + "pod.terminationGracePeriod": "30",
			prefix + "container.terminationMessagePath": "/dev/termination-log", prefix + "container.terminationMessagePolicy": "File",
			prefix + "container.ports": `[{"name":"http","containerPort":8080,"protocol":"TCP"}]`,
		},
	}
}

func (*idleNode) Version(context.Context, *runtimeapi.VersionRequest) (*runtimeapi.VersionResponse, error) {
	return &runtimeapi.VersionResponse{Version: "0.1.0", RuntimeName: "containerd", RuntimeVersion: "2", RuntimeApiVersion: "v1"}, nil
}

func (n *idleNode) ListContainers(_ context.Context, r *runtimeapi.ListContainersRequest) (*runtimeapi.ListContainersResponse, error) {
	n.lists.Add(1)
	if state := r.GetFilter().GetState(); state != nil && state.State != runtimeapi.ContainerState_CONTAINER_RUNNING {
		return &runtimeapi.ListContainersResponse{}, nil
	}
	return &runtimeapi.ListContainersResponse{Containers: n.containers}, nil
}
