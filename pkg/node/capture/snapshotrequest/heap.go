// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshotrequest

import (
	"context"
	"errors"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/snapshot"
)

// ReadHeap reads the heap profile of the process that find returns for a container; see Find. It
// writes nothing to the disk. It returns after snapshot.HeapTimeout, also if the process blocks the
// reads, because snapshots and other profiles wait meanwhile.
func ReadHeap(ctx context.Context, containerID string, find Finder, run corestack.Func) *capture.Heap {
	ctx, cancel := context.WithTimeout(ctx, snapshot.HeapTimeout)
	defer cancel()
	read := func() ([]byte, error) {
		if run == nil {
			return nil, errors.New("corestack is not installed")
		}
		target, err := find(containerID, withoutFiles)
		if err != nil {
			return nil, err
		}
		defer target.Close()
		return snapshot.ReadHeap(ctx, target.Process, run)
	}
	result := make(chan *capture.Heap, 1)
	go func() {
		profile, err := read()
		heap := &capture.Heap{ContainerID: containerID, Profile: profile}
		if err != nil {
			heap.Problem = err.Error()
		}
		result <- heap
	}()
	select {
	case heap := <-result:
		return heap
	case <-ctx.Done():
		return &capture.Heap{ContainerID: containerID, Problem: ctx.Err().Error()}
	}
}
