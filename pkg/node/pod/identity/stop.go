// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-logr/logr"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
	cri "k8s.io/cri-client/pkg"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/corefile"
)

// stopsAt reports whether the pod made the kubelet stop the run with an ID at the time of a crash.
func (p *pod) stopsAt(id string, crash time.Time) bool {
	expired := !p.Deadline.IsZero() && !crash.Before(p.Deadline)
	replaced := slices.ContainsFunc(p.Containers, func(c container) bool { return c.Replaced == id })
	return expired || replaced || p.terminatingAt(crash)
}

// terminatingAt reports whether the pod was being deleted at the time of a crash. During the crash,
// that does not depend on the clock of kube-apiserver. The time of a crash is in whole seconds.
func (p *pod) terminatingAt(crash time.Time) bool {
	return !p.TerminatingSince.IsZero() && (!p.TerminatingSince.After(crash) || time.Since(crash).Abs() < 2*time.Second)
}

// reportedStopSignal returns the stop signal in the status of a container. Older runtimes lack the
// field, and the result is then "".
func reportedStopSignal(s *runtimeapi.ContainerStatus) string {
	if s.StopSignal == runtimeapi.Signal_SIGNAL_RUNTIME_DEFAULT {
		return ""
	}
	return strings.TrimPrefix(s.StopSignal.String(), "SIGNAL_")
}

// imageStopSignal returns the STOPSIGNAL of the image of a container, or "" if it is unknown.
// containerd and CRI-O report the configuration of an image in its verbose status.
func (c *CRI) imageStopSignal(ctx context.Context, id string) string {
	ctx, cancel := context.WithTimeout(klog.NewContext(ctx, logr.Discard()), detailTimeout)
	defer cancel()
	container, err := c.Status(ctx, id)
	if err != nil {
		return ""
	}
	c.mu.Lock()
	endpoint := c.endpoint
	c.mu.Unlock()
	images, err := cri.NewRemoteImageServiceBuilder().WithEndpoint(endpoint).WithConnectionTimeout(criTimeout).WithTracerProvider(nil).Build(ctx)
	if err != nil {
		return ""
	}
	defer images.Close(ctx)
	image, err := images.ImageStatus(ctx, &runtimeapi.ImageSpec{Image: container.ImageRef}, true)
	var info struct {
		ImageSpec struct{ Config struct{ StopSignal string } }
	}
	if err != nil || json.Unmarshal([]byte(image.GetInfo()["info"]), &info) != nil {
		return ""
	}
	return signalName(info.ImageSpec.Config.StopSignal)
}

// signalName converts the spellings of STOPSIGNAL, such as 3, quit and SIGQUIT, to the last one.
func signalName(s string) string {
	if number, err := strconv.Atoi(s); err == nil || s == "" {
		return corefile.SignalName(number)
	}
	return "SIG" + strings.TrimPrefix(strings.ToUpper(s), "SIG")
}
