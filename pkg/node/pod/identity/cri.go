// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	internalapi "k8s.io/cri-api/pkg/apis"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
	cri "k8s.io/cri-client/pkg"
	"k8s.io/klog/v2"
	"k8s.io/utils/lru"
)

// DefaultCRIEndpoints are the sockets of common container runtimes. CRI uses the first one that
// responds.
var DefaultCRIEndpoints = []string{
	"unix:///run/containerd/containerd.sock",
	"unix:///run/crio/crio.sock",
	"unix:///run/cri-dockerd.sock",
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
	endpoints []string
	// ended contains the last statuses of ended containers, by ID. The kubelet can remove a
	// container within a second, while its exit still needs its identity.
	ended *lru.Cache

	mu       sync.Mutex
	service  internalapi.RuntimeService // nil until Run has connected
	name     string                     // name of the runtime, the scheme of container IDs in the status of pods
	endpoint string                     // that of service
}

// NewCRI returns a client for the runtime at the first endpoint that responds. Endpoints have the
// format unix:///path.
func NewCRI(endpoints []string) *CRI { return &CRI{endpoints: endpoints, ended: lru.New(maxEnded)} }

// Run connects to the runtime and keeps the connection until ctx ends. The connection is restored
// when the runtime restarts.
func (c *CRI) Run(ctx context.Context) {
	// The client logs an error for each container that does not exist.
	quiet := klog.NewContext(ctx, logr.Discard())
	logged := ""
	for {
		service, name, endpoint, err := c.connect(quiet)
		if err == nil {
			klog.FromContext(ctx).Info("Connected to container runtime", "endpoint", endpoint, "runtime", name)
			c.mu.Lock()
			c.service = service
			c.name = name
			c.endpoint = endpoint
			c.mu.Unlock()
			<-ctx.Done()
			_ = service.Close(quiet)
			return
		}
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

func (c *CRI) connect(ctx context.Context) (service internalapi.RuntimeService, name, endpoint string, err error) {
	var failed []error
	for _, endpoint := range c.endpoints {
		if _, err := os.Stat(strings.TrimPrefix(endpoint, "unix://")); err != nil {
			failed = append(failed, err)
			continue
		}
		service, err := cri.NewRemoteRuntimeServiceBuilder().
			WithEndpoint(endpoint).WithConnectionTimeout(criTimeout).WithTracerProvider(nil).Build(ctx)
		if err != nil {
			failed = append(failed, fmt.Errorf("connect to %s: %w", endpoint, err))
			continue
		}
		version, err := service.Version(ctx, "")
		if err != nil {
			failed = append(failed, fmt.Errorf("get version from %s: %w", endpoint, err), service.Close(ctx))
			continue
		}
		return service, version.RuntimeName, endpoint, nil
	}
	return nil, "", "", errors.Join(failed...)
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
