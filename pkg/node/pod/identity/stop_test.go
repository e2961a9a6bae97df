// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// fakeImages reports the same configuration for all images, in the format of containerd.
type fakeImages struct {
	runtimeapi.UnimplementedImageServiceServer
	stopSignal atomic.Value
}

func (*fakeImages) ImageFsInfo(context.Context, *runtimeapi.ImageFsInfoRequest) (*runtimeapi.ImageFsInfoResponse, error) {
	return &runtimeapi.ImageFsInfoResponse{}, nil
}

func (f *fakeImages) ImageStatus(context.Context, *runtimeapi.ImageStatusRequest) (*runtimeapi.ImageStatusResponse, error) {
	signal, _ := f.stopSignal.Load().(string)
	return &runtimeapi.ImageStatusResponse{
		Image: &runtimeapi.Image{Id: "1", Size: 1},
		Info:  map[string]string{"info": fmt.Sprintf(`{"imageSpec": {"config": {"StopSignal": %q}}}`, signal)},
	}, nil
}

func TestLookupFindsTheStopSignalOfATerminatingPod(t *testing.T) {
	for name, tc := range map[string]struct {
		deleted     int // the crash is at 150
		reported    runtimeapi.Signal
		ofImage     string
		terminating bool
		want        string
	}{
		"reported":                {149, runtimeapi.Signal_SIGNAL_SIGQUIT, "SIGINT", true, "SIGQUIT"},
		"name in the image":       {150, 0, "quit", true, "SIGQUIT"},
		"number in the image":     {150, 0, "3", true, "SIGQUIT"},
		"none in the image":       {150, 0, "", true, ""},
		"deleted after the crash": {151, runtimeapi.Signal_SIGNAL_SIGQUIT, "", false, "SIGQUIT"},
	} {
		f := newRuntime(t)
		f.add(ctr1, "team", "web-0", uid1, "app")
		f.containers[ctr1].StopSignal = tc.reported
		f.images.stopSignal.Store(tc.ofImage)
		p := livePod(uid1, ctr1)
		p.DeletionTimestamp = new(at(tc.deleted + 30))
		p.DeletionGracePeriodSeconds = new(int64(30))
		c, err := lookup(t, newCluster(t, teamNamespace(), p).sources(f.client(t)), uid1, ctr1)
		if err != nil || c.Terminating != tc.terminating || c.StopSignal != tc.want {
			t.Errorf("%s: terminating %t with %q, %v; want %t with %q", name, c.Terminating, c.StopSignal, err, tc.terminating, tc.want)
		}
		if c.PodDeleting != tc.terminating {
			t.Errorf("%s: the pod is being deleted: %t, want %t", name, c.PodDeleting, tc.terminating)
		}
	}
}
