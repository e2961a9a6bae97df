// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	internalapi "k8s.io/cri-api/pkg/apis"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
	cri "k8s.io/cri-client/pkg"
	"k8s.io/klog/v2"
	"k8s.io/utils/lru"
)

// DefaultCRIEndpoints are the sockets of common container runtimes, in the order in which CRI tries
// them. The manifests mount /run of the host at /host/run.
var DefaultCRIEndpoints = []string{
	"unix:///run/containerd/containerd.sock",
	"unix:///run/crio/crio.sock",
	"unix:///run/cri-dockerd.sock",
	"unix:///host/run/k3s/containerd/containerd.sock", // also RKE2
	"unix:///host/run/k0s/containerd.sock",
	"unix:///host/run/crio/crio.sock",
	"unix:///host/run/cri-dockerd.sock",
}

const (
	// criTimeout limits a request to the runtime.
	criTimeout = 10 * time.Second
	// criRetryInterval is the pause between attempts to connect to a runtime.
	criRetryInterval = 3 * time.Second
	// maxEnded limits CRI.ended.
	maxEnded = 256
)

var (
	// ErrNoRuntime is returned while there is no connection to a container runtime.
	ErrNoRuntime = errors.New("not connected to a container runtime")
	// ErrNoContainer is returned if the runtime does not have the container.
	ErrNoContainer = errors.New("the container runtime does not have the container")
)

// CRI is a client for the container runtime of this node. It is safe for concurrent use.
type CRI struct {
	// OwnPod is the UID of the pod of this program, or "". A node can have several runtimes, and
	// only the one that the kubelet uses lists that pod. Set it before Run.
	OwnPod string

	endpoints []string
	// ended contains the last statuses of ended containers, by ID. The kubelet can remove a
	// container within a second, while its exit still needs its identity.
	ended *lru.Cache

	mu       sync.Mutex
	service  internalapi.RuntimeService // nil until Run has connected
	name     string                     // name of the runtime, the scheme of container IDs in the status of pods
	endpoint string                     // of service
	failure  error                      // of the last attempt to connect
}

// NewCRI returns a client for the runtime at the first endpoint that responds and lists OwnPod. A
// single endpoint only needs to respond. Endpoints have the format unix:///path.
func NewCRI(endpoints []string) *CRI { return &CRI{endpoints: endpoints, ended: lru.New(maxEnded)} }

// Run connects to the runtime and keeps the connection until ctx ends. The connection is restored
// when the runtime restarts.
func (c *CRI) Run(ctx context.Context) {
	// The client logs an error for each container that does not exist.
	quiet := klog.NewContext(ctx, logr.Discard())
	logged := ""
	for {
		service, err := c.search(quiet)
		if err == nil {
			c.mu.Lock()
			klog.FromContext(ctx).Info("Connected to container runtime", "endpoint", c.endpoint, "runtime", c.name)
			c.mu.Unlock()
			<-ctx.Done()
			_ = service.Close(quiet)
			return
		}
		c.mu.Lock()
		c.failure = err
		c.mu.Unlock()
		if ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			klog.FromContext(ctx).Info("Failed to connect to container runtime; retrying", "err", logged)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(criRetryInterval):
		}
	}
}

// search connects to the first suitable endpoint.
func (c *CRI) search(ctx context.Context) (internalapi.RuntimeService, error) {
	var failed []error
	for _, endpoint := range c.endpoints {
		if _, err := os.Stat(strings.TrimPrefix(endpoint, "unix://")); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		service, err := c.connect(ctx, endpoint)
		if err == nil {
			return service, nil
		}
		failed = append(failed, fmt.Errorf("%s: %w", endpoint, err))
	}
	if failed == nil {
		return nil, fmt.Errorf("no socket exists at %s", strings.Join(c.endpoints, ", "))
	}
	return nil, utilerrors.NewAggregate(failed)
}

// connect makes an endpoint the runtime of the client, if it is suitable.
func (c *CRI) connect(ctx context.Context, endpoint string) (internalapi.RuntimeService, error) {
	service, err := cri.NewRemoteRuntimeServiceBuilder().
		WithEndpoint(endpoint).WithConnectionTimeout(criTimeout).WithTracerProvider(nil).Build(ctx)
	if err != nil {
		return nil, err
	}
	version, err := service.Version(ctx, "")
	if err == nil && len(c.endpoints) > 1 {
		err = c.findOwnPod(ctx, service)
	}
	if err != nil {
		return nil, errors.Join(err, service.Close(ctx))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.service = service
	c.name = version.RuntimeName
	c.endpoint = endpoint
	return service, nil
}

// findOwnPod returns an error unless a runtime lists OwnPod. Without OwnPod, it sends no request.
func (c *CRI) findOwnPod(ctx context.Context, service internalapi.RuntimeService) error {
	if c.OwnPod == "" {
		return nil
	}
	found, err := service.ListPodSandbox(ctx, &runtimeapi.PodSandboxFilter{LabelSelector: map[string]string{labelPodUID: c.OwnPod}})
	if err == nil && len(found) == 0 {
		return errors.New("this runtime does not list the pod of the node handler, so the kubelet uses another one")
	}
	return err
}

// Check returns an error unless the client has a runtime that lists OwnPod.
func (c *CRI) Check(ctx context.Context) error {
	c.mu.Lock()
	service := c.service
	endpoint := c.endpoint
	failure := c.failure
	c.mu.Unlock()
	if service == nil {
		return cmp.Or(failure, ErrNoRuntime)
	}
	if err := c.findOwnPod(klog.NewContext(ctx, logr.Discard()), service); err != nil {
		return fmt.Errorf("%s: %w", endpoint, err)
	}
	return nil
}

// IsDocker reports whether the client is connected to cri-dockerd.
func (c *CRI) IsDocker() bool {
	_, name := c.get()
	return name == "docker"
}

func (c *CRI) get() (internalapi.RuntimeService, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.service, c.name
}

// Status returns the status of a container. The ID has no scheme. The error is ErrNoRuntime,
// ErrNoContainer, or the error of a failed request.
func (c *CRI) Status(ctx context.Context, id string) (*runtimeapi.ContainerStatus, error) {
	service, _ := c.get()
	if service == nil {
		return nil, ErrNoRuntime
	}
	got, err := service.ContainerStatus(klog.NewContext(ctx, logr.Discard()), id, false)
	if s := got.GetStatus(); err == nil && s != nil {
		if s.State == runtimeapi.ContainerState_CONTAINER_EXITED {
			c.ended.Add(id, &runtimeapi.ContainerStatus{ // tenants control the size of the other fields
				Id: id, State: s.State, Labels: s.Labels, Image: &runtimeapi.ImageSpec{Image: imageName(s.Image)}, ImageRef: s.ImageRef,
				LogPath: s.LogPath, CreatedAt: s.CreatedAt, StartedAt: s.StartedAt, FinishedAt: s.FinishedAt,
				ExitCode: s.ExitCode, Reason: s.Reason, StopSignal: s.StopSignal,
			})
		}
		return s, nil
	}
	if removed, ok := c.ended.Get(id); ok {
		return removed.(*runtimeapi.ContainerStatus), nil
	}
	if err != nil {
		return nil, criError(id, err)
	}
	return nil, ErrNoContainer
}

// criError converts an error of the runtime. For a container that does not exist, cri-dockerd
// returns the code Unknown instead of NotFound.
func criError(id string, err error) error {
	if s := status.Code(err); s == codes.NotFound || s == codes.Unknown {
		return fmt.Errorf("%w: %s: %w", ErrNoContainer, id, err)
	}
	return fmt.Errorf("get container %s from the container runtime: %w", id, err)
}
