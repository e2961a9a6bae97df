// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// fakeRuntime is a container runtime that listens on a Unix socket.
type fakeRuntime struct {
	runtimeapi.UnimplementedRuntimeServiceServer
	endpoint string
	images   fakeImages

	mu         sync.Mutex
	containers map[string]*runtimeapi.ContainerStatus
	sandboxes  map[string]*runtimeapi.PodSandboxStatus
	hangs      bool
}

func (f *fakeRuntime) Version(context.Context, *runtimeapi.VersionRequest) (*runtimeapi.VersionResponse, error) {
	return &runtimeapi.VersionResponse{Version: "0.1.0", RuntimeName: "containerd", RuntimeVersion: "v2",
		RuntimeApiVersion: "v1"}, nil
}

func (f *fakeRuntime) ContainerStatus(ctx context.Context,
	r *runtimeapi.ContainerStatusRequest) (*runtimeapi.ContainerStatusResponse, error) {
	f.mu.Lock()
	hangs := f.hangs
	c := f.containers[r.ContainerId]
	f.mu.Unlock()
	if hangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if c == nil {
		return nil, status.Error(codes.NotFound, "no such container")
	}
	return &runtimeapi.ContainerStatusResponse{Status: c}, nil
}

func (f *fakeRuntime) PodSandboxStatus(_ context.Context,
	r *runtimeapi.PodSandboxStatusRequest) (*runtimeapi.PodSandboxStatusResponse, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s := f.sandboxes[r.PodSandboxId]; s != nil {
		return &runtimeapi.PodSandboxStatusResponse{Status: s}, nil
	}
	return nil, status.Error(codes.NotFound, "no such sandbox")
}

func (f *fakeRuntime) ListPodSandbox(_ context.Context,
	r *runtimeapi.ListPodSandboxRequest) (*runtimeapi.ListPodSandboxResponse, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var found []*runtimeapi.PodSandbox
	for id, s := range f.sandboxes {
		if uid := r.Filter.LabelSelector[labelPodUID]; uid == s.Labels[labelPodUID] {
			found = append(found, &runtimeapi.PodSandbox{Id: id, CreatedAt: s.CreatedAt, Labels: s.Labels, Annotations: s.Annotations})
		}
	}
	return &runtimeapi.ListPodSandboxResponse{Items: found}, nil
}

func (f *fakeRuntime) add(id, namespace, pod, uid, container string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.containers[id] = &runtimeapi.ContainerStatus{
		Id: id, Metadata: &runtimeapi.ContainerMetadata{Name: "c"}, Image: &runtimeapi.ImageSpec{Image: "web:1"},
		ImageRef:  "web@sha256:1",
		CreatedAt: at(20).UnixNano(), LogPath: "/var/log/pods/" + namespace + "_" + pod + "_" + uid + "/" + container + "/0.log",
		Labels: map[string]string{labelPodNamespace: namespace, labelPodName: pod, labelPodUID: uid,
			labelContainerName: container},
	}
}

func newRuntime(t *testing.T) *fakeRuntime {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "cri.sock")
	listener, err := net.Listen("unix", socket)
	must(t, err)
	f := &fakeRuntime{endpoint: "unix://" + socket, containers: map[string]*runtimeapi.ContainerStatus{},
		sandboxes: map[string]*runtimeapi.PodSandboxStatus{}}
	server := grpc.NewServer()
	runtimeapi.RegisterRuntimeServiceServer(server, f)
	runtimeapi.RegisterImageServiceServer(server, &f.images)
	done := make(chan struct{})
	go func() { defer close(done); _ = server.Serve(listener) }()
	t.Cleanup(func() { server.Stop(); <-done })
	return f
}

func (f *fakeRuntime) client(t *testing.T) *CRI {
	t.Helper()
	c := NewCRI([]string{"unix:///nonexistent/cri.sock", f.endpoint})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); c.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	eventually(t, "the runtime is connected", func() bool {
		service, _ := c.get()
		return service != nil
	})
	return c
}

func TestCRIReconnectsAfterARestartOfTheRuntime(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "cri.sock")
	serve := func() *grpc.Server {
		listener, err := net.Listen("unix", socket)
		must(t, err)
		f := &fakeRuntime{containers: map[string]*runtimeapi.ContainerStatus{}}
		f.add(ctr1, "team", "web-0", uid1, "app")
		server := grpc.NewServer()
		runtimeapi.RegisterRuntimeServiceServer(server, f)
		go func() { _ = server.Serve(listener) }()
		return server
	}
	server := serve()
	cri := (&fakeRuntime{endpoint: "unix://" + socket}).client(t)
	if _, err := cri.Status(t.Context(), ctr1); err != nil {
		t.Fatal(err)
	}
	server.Stop()
	eventually(t, "the runtime is stopped", func() bool {
		_, err := cri.Status(t.Context(), ctr1)
		return err != nil && !errors.Is(err, ErrNoContainer)
	})
	t.Cleanup(serve().Stop)
	eventually(t, "the runtime has restarted",
		func() bool { _, err := cri.Status(t.Context(), ctr1); return err == nil })
}

func TestEndedContainerKeepsItsIdentityAfterItsRemoval(t *testing.T) {
	f := newRuntime(t)
	c := f.client(t)
	f.add(ctr1, "team", "web-0", uid1, "app")
	f.add(ctr2, "team", "web-0", uid1, "proxy")
	f.containers[ctr1].State = runtimeapi.ContainerState_CONTAINER_EXITED
	for _, id := range []string{ctr1, ctr2} {
		_, err := c.Status(t.Context(), id)
		must(t, err)
	}
	f.mu.Lock()
	clear(f.containers)
	f.mu.Unlock()
	if found, _, err := c.container(t.Context(), ctr1); err != nil || found.Container != "app" || found.Image != "web:1" {
		t.Errorf("the removed container is %+v (%v), want app with its image", found, err)
	}
	if s, err := c.Status(t.Context(), ctr2); err == nil {
		t.Errorf("a container that had not ended has the status %v after its removal, want an error", s)
	}
}
