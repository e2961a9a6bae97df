// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"cmp"
	"context"
	"errors"
	"net"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// fakeRuntime is a container runtime that listens on a Unix socket.
type fakeRuntime struct {
	runtimeapi.UnimplementedRuntimeServiceServer
	endpoint string
	name     string
	images   fakeImages

	mu         sync.Mutex
	containers map[string]*runtimeapi.ContainerStatus
	sandboxes  map[string]*runtimeapi.PodSandboxStatus
	// hangs is the method that never responds, and longest the longest timeout of its requests.
	hangs   string
	longest time.Duration
	// recorded contains the responses or errors that replace those of methods, by name.
	recorded sync.Map
}

// hang blocks all later requests for a method until their timeout.
func (f *fakeRuntime) hang(method string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hangs = method
}

// longestTimeout returns the longest timeout of a blocked request, or 0 if none has arrived.
func (f *fakeRuntime) longestTimeout() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.longest
}

func (f *fakeRuntime) intercept(ctx context.Context, r any, info *grpc.UnaryServerInfo,
	handle grpc.UnaryHandler) (any, error) {
	deadline, _ := ctx.Deadline() // the client always sets one
	f.mu.Lock()
	hangs := f.hangs == path.Base(info.FullMethod)
	if hangs {
		f.longest = max(f.longest, time.Until(deadline))
	}
	f.mu.Unlock()
	if hangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if response, ok := f.recorded.Load(path.Base(info.FullMethod)); ok {
		err, _ := response.(error)
		return response, err
	}
	return handle(ctx, r)
}

func (f *fakeRuntime) Version(context.Context, *runtimeapi.VersionRequest) (*runtimeapi.VersionResponse, error) {
	return &runtimeapi.VersionResponse{Version: "0.1.0", RuntimeName: cmp.Or(f.name, "containerd"), RuntimeVersion: "v2",
		RuntimeApiVersion: "v1"}, nil
}

func (f *fakeRuntime) ContainerStatus(_ context.Context,
	r *runtimeapi.ContainerStatusRequest) (*runtimeapi.ContainerStatusResponse, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.containers[r.ContainerId]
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

// ListContainers lists each container as created, as Docker does after a failed start.
func (f *fakeRuntime) ListContainers(context.Context, *runtimeapi.ListContainersRequest) (*runtimeapi.ListContainersResponse, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	list := &runtimeapi.ListContainersResponse{}
	for id, c := range f.containers {
		list.Containers = append(list.Containers, &runtimeapi.Container{Id: id, Labels: c.Labels, CreatedAt: c.CreatedAt, Metadata: c.Metadata})
	}
	return list, nil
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
	server := grpc.NewServer(grpc.UnaryInterceptor(f.intercept))
	runtimeapi.RegisterRuntimeServiceServer(server, f)
	runtimeapi.RegisterImageServiceServer(server, &f.images)
	done := make(chan struct{})
	go func() { defer close(done); _ = server.Serve(listener) }()
	t.Cleanup(func() { server.Stop(); <-done })
	return f
}

func (f *fakeRuntime) client(t *testing.T) *CRI {
	t.Helper()
	c := startCRI(t, "", "unix:///nonexistent/cri.sock", f.endpoint)
	eventually(t, "the runtime is connected", func() bool { return c.Check(t.Context()) == nil })
	return c
}

// startCRI returns a client after its first attempt to connect.
func startCRI(t *testing.T, ownPod string, endpoints ...string) *CRI {
	t.Helper()
	c := NewCRI(endpoints)
	c.OwnPod = ownPod
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); c.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	eventually(t, "the client has tried to connect", func() bool { return !errors.Is(c.Check(ctx), ErrNoRuntime) })
	return c
}

func TestRuntimeOfTheKubeletIsTheOneWithTheOwnPod(t *testing.T) {
	const missing = "unix:///nonexistent/cri.sock"
	unused := newRuntime(t)
	used := newRuntime(t)
	used.sandboxes["s"] = &runtimeapi.PodSandboxStatus{Labels: map[string]string{labelPodUID: uid1}}
	for name, test := range map[string]struct {
		ownPod        string
		endpoints     []string
		want, problem string
	}{
		"in a pod":             {uid1, []string{unused.endpoint, missing, used.endpoint}, used.endpoint, ""},
		"outside of a pod":     {"", []string{unused.endpoint, used.endpoint}, unused.endpoint, ""},
		"only another runtime": {uid1, []string{unused.endpoint, missing}, "", unused.endpoint + ": this runtime does not list the pod"},
		"explicit endpoint":    {uid1, []string{unused.endpoint}, unused.endpoint, "does not list the pod"},
		"no runtime":           {uid1, []string{missing}, "", "no socket exists at " + missing},
	} {
		c := startCRI(t, test.ownPod, test.endpoints...)
		err := c.Check(t.Context())
		if (err == nil) != (test.problem == "") || err != nil && !strings.Contains(err.Error(), test.problem) {
			t.Errorf("%s: Check returns %v, want the problem %q", name, err, test.problem)
		}
		if c.endpoint != test.want {
			t.Errorf("%s: the client uses %q, want %q", name, c.endpoint, test.want)
		}
	}
}

func TestFailedStartOfDockerIsAnEnd(t *testing.T) {
	f := newRuntime(t)
	f.name = "docker"
	f.add(ctr1, "team", "web-0", uid1, "app")
	f.containers[ctr1].State = runtimeapi.ContainerState_CONTAINER_EXITED
	runs, err := f.client(t).Runs(t.Context())
	if err != nil || len(runs) != 1 || runs[0].State != runtimeapi.ContainerState_CONTAINER_EXITED {
		t.Errorf("Runs = %+v, %v; want one run that has ended", runs, err)
	}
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
