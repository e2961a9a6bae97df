// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Container is the cgroup of a container that no kubelet runs. The node handler of a System assigns
// its processes to its pod.
type Container struct{ cgroup *os.File }

// CreateContainer creates a pod with one running container, its namespace if that is missing, and
// its cgroup. It needs root. The caller must call Remove.
func (c *Cluster) CreateContainer(ctx context.Context, pod metav1.ObjectMeta, name string) (*Container, error) {
	client, err := c.Client(c.Admin)
	if err != nil {
		return nil, err
	}
	ns := &corev1.Namespace{Name: pod.Namespace}
	if _, err := client.CoreV1().Namespaces().Create(ctx, ns, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
		return nil, err
	}
	pods := client.CoreV1().Pods(pod.Namespace)
	p, err := pods.Create(ctx, &corev1.Pod{ObjectMeta: pod, Spec: corev1.PodSpec{
		NodeName: "node-1", Containers: []corev1.Container{{Name: name, Image: name + ":1"}},
	}}, metav1.CreateOptions{})
	if err != nil {
		return nil, err
	}
	id := fmt.Sprintf("%x", sha256.Sum256([]byte(p.UID)))
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: name, ContainerID: "containerd://" + id, Image: name + ":1", ImageID: name + "@sha256:1",
		State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}},
	}}
	if _, err := pods.UpdateStatus(ctx, p, metav1.UpdateOptions{}); err != nil {
		return nil, err
	}
	cgroup, err := openCgroup("kubepods", "pod"+string(p.UID), id)
	if err != nil {
		return nil, err
	}
	return &Container{cgroup}, nil
}

// Attributes returns the attributes with which a process starts in the container.
func (c *Container) Attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(c.cgroup.Fd())}
}

// Remove removes the cgroup, and those of its parents that are then empty. The pod remains.
func (c *Container) Remove() {
	c.cgroup.Close()
	for dir := c.cgroup.Name(); strings.Contains(dir, "kubepods"); dir = filepath.Dir(dir) {
		_ = os.Remove(dir)
	}
}
