// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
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

// AllowAllUsers sets the mode of the dump directory to 1777, like /tmp. It logs its error.
func (r *Root) AllowAllUsers(ctx context.Context) {
	if err := r.dir.Chmod(fs.ModeSticky | fs.ModePerm); err != nil {
		klog.FromContext(ctx).Error(err, "Failed to make the dump directory writable for all users")
	}
}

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
	for namespace := range r.subdirectories(ctx, ".", storage.ValidNamespace) {
		for pod := range r.subdirectories(ctx, namespace, storage.ValidPod) {
			for container := range r.subdirectories(ctx, path.Join(namespace, pod), storage.ValidContainer) {
				name := path.Join(namespace, pod, container)
				switch changed, err := r.repairMode(name, isEmpty); {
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

func isEmpty(dir *os.File) bool {
	_, err := dir.ReadDir(1)
	return err == io.EOF
}

// repairForPods copies the mode of the dump directory to a directory NAMESPACE or
// NAMESPACE/POD/CONTAINER, if the namespace has a pod on this node. It ignores other names. The
// kubelet creates the hostPath of a claim, NAMESPACE, with 0755 even on a prepared node.
//
// It is safe for concurrent use.
func (s *Source) repairForPods(ctx context.Context, name string) {
	if !s.opts.ModeFile || s.opts.Cluster == nil || !canBeMounted(name) {
		return
	}
	namespace, _, _ := strings.Cut(name, "/")
	_, err := s.root.repairMode(name, func(*os.File) bool {
		has, known := s.opts.Cluster.HasPods(namespace)
		// The watch of the pods can be behind the kubelet, and a new pod starts no scan.
		if !known || !s.root.isIdle(name) {
			s.Rescan()
		}
		return has
	})
	if err != nil {
		s.problems.failed(klog.FromContext(ctx), name, fmt.Errorf("make the directory writable for pods: %w", err))
	}
}

// canBeMounted reports whether a name has the form NAMESPACE or NAMESPACE/POD/CONTAINER.
func canBeMounted(name string) bool {
	parts := strings.Split(name, "/")
	if len(parts) == 3 {
		return storage.ValidNamespace(parts[0]) && storage.ValidPod(parts[1]) && storage.ValidContainer(parts[2])
	}
	return storage.ValidNamespace(name)
}

// repairMode copies the mode of the dump directory to another one, if all users can write to the
// former. That directory must be as the kubelet creates a hostPath, and wanted must accept it.
// repairMode checks and changes the same descriptor, so a pod cannot replace the directory in
// between.
func (r *Root) repairMode(name string, wanted func(dir *os.File) bool) (changed bool, err error) {
	root, err := r.dir.Stat()
	if err != nil || root.Mode()&writableByAll != writableByAll {
		return false, err
	}
	dir, err := r.openDir(name)
	if err != nil {
		return false, nil // it is gone, a file or a link, or the scans report the error
	}
	defer dir.Close()
	info, err := dir.Stat()
	if err != nil {
		return false, err
	}
	own := info.Mode() &^ fs.ModeSetgid // a directory inherits that bit from its parent
	if own != unpreparedMode || info.Sys().(*syscall.Stat_t).Uid != 0 || !wanted(dir) {
		return false, nil
	}
	return true, dir.Chmod(root.Mode())
}
