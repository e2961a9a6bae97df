// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"syscall"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
)

const (
	// unpreparedMode is the mode of a hostPath that the kubelet has created.
	unpreparedMode = fs.ModeDir | 0o755
	// writableByAll are the permissions with which all users can create files in a directory.
	writableByAll = 0o003
)

// RepairModes allows containers to write cores if they have started before the node was prepared.
// The kubelet creates a subPath with the mode that its volume has at that moment, and never
// corrects it; see makeMounts in pkg/kubelet/kubelet_pods.go of Kubernetes.
//
// If all users can write to the dump directory, RepairModes copies its mode to each empty directory
// NAMESPACE/POD/CONTAINER that root owns with 0755. It follows no links, does not need the lock,
// and logs its errors.
func (r *Root) RepairModes(ctx context.Context) {
	repaired, err := r.repairModes(ctx)
	if repaired > 0 {
		klog.FromContext(ctx).Info("Made the directories of containers writable, like the dump directory", "containers", repaired)
	}
	if err != nil {
		klog.FromContext(ctx).Error(err, "Failed to make the directory of a container writable; only root can write cores there")
	}
}

// repairModes returns the number of changed directories, and the last error.
func (r *Root) repairModes(ctx context.Context) (repaired int, last error) {
	root, err := r.dir.Stat()
	if err != nil || root.Mode()&writableByAll != writableByAll {
		return 0, err
	}
	for namespace := range r.subdirectories(ctx, ".", storage.ValidNamespace) {
		for pod := range r.subdirectories(ctx, namespace, storage.ValidPod) {
			for container := range r.subdirectories(ctx, path.Join(namespace, pod), storage.ValidContainer) {
				name := path.Join(namespace, pod, container)
				switch changed, err := r.repairMode(name, root.Mode()); {
				case errors.Is(err, fs.ErrNotExist): // since its parent was read
				case errors.Is(err, syscall.EXDEV): // another file system, which the scans report
				case err != nil:
					last = fmt.Errorf("directory %q: %w", name, err)
				case changed:
					repaired++
				}
			}
		}
	}
	return repaired, last
}

// repairMode sets the mode of a directory if it is still as the kubelet has created it on an
// unprepared node. It checks and changes the same descriptor, so a pod cannot replace the directory
// in between.
func (r *Root) repairMode(name string, mode fs.FileMode) (changed bool, err error) {
	dir, err := r.openDir(name)
	if err != nil {
		return false, err
	}
	defer dir.Close()
	info, err := dir.Stat()
	if err != nil {
		return false, err
	}
	own := info.Mode() &^ fs.ModeSetgid // a directory inherits that bit from its parent
	if own != unpreparedMode || info.Sys().(*syscall.Stat_t).Uid != 0 {
		return false, nil
	}
	if _, err := dir.ReadDir(1); err != io.EOF {
		return false, err
	}
	return true, dir.Chmod(mode)
}
