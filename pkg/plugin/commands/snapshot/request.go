// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const (
	// defaultContainer is the annotation of a pod with the container that kubectl uses by default.
	defaultContainer = "kubectl.kubernetes.io/default-container"
	// endTimeout limits the time to restore the annotation.
	endTimeout = 5 * time.Second
)

// request is a request for a snapshot, which the pod contains as an annotation.
type request struct {
	*cluster.Session
	pod            *corev1.Pod
	container      string
	value          string
	whenUnready    bool
	exact          bool
	earlierCrashes map[string]bool
	// replaced is the value of a request for a later snapshot that this one replaces, or nil.
	replaced *string
}

// newRequest sets the annotation of the pod with the name.
func newRequest(ctx context.Context, s *cluster.Session, name string, o *options) (*request, error) {
	pod, err := s.Core.CoreV1().Pods(s.Namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	r := &request{Session: s, pod: pod, whenUnready: o.whenUnready, exact: o.exact, earlierCrashes: map[string]bool{}}
	if r.container, err = selectContainer(pod, o.container); err != nil {
		return nil, err
	}
	if err := r.checkContainer(); err != nil {
		return nil, err
	}
	earlier, err := r.snapshots(ctx)
	if err != nil {
		return nil, err
	}
	for i := range earlier {
		r.earlierCrashes[earlier[i].Name] = true
	}
	if !r.whenUnready {
		r.replaced = waitingRequest(pod)
	}
	r.value = coredump.SnapshotRequest{
		Container: r.container, WhenUnready: r.whenUnready, Word: s.App.Now().UTC().Format("20060102t150405.000000000z"),
	}.String()
	return r, r.annotate(ctx, &r.value)
}

// waitingRequest returns the value of the annotation if it requests a snapshot when a container
// stops being ready, and that is ready.
func waitingRequest(pod *corev1.Pod) *string {
	value := pod.Annotations[coredump.SnapshotAnnotation]
	request, err := coredump.ParseSnapshotRequest(value)
	if err != nil || !request.WhenUnready || !containerStatus(pod, request.Container).Ready {
		return nil
	}
	return &value
}

// end restores the request that this one has replaced. If the user interrupts the command, it
// withdraws this one, so that the snapshot is not taken much later.
func (r *request) end(ctx context.Context) {
	if r.whenUnready || r.replaced == nil && ctx.Err() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTimeout)
	defer cancel()
	if err := r.annotate(ctx, r.replaced); err != nil && r.replaced != nil {
		fmt.Fprintf(r.App.ErrOut, "warning: the annotation %s=%s of the pod was replaced, and cannot be restored: %s\n",
			coredump.SnapshotAnnotation, cli.Line(*r.replaced), cli.Message(err))
	}
}

// annotate sets the annotation, or removes it if value is nil. The same patch sets or removes the
// annotation for an exact core, so that the node never sees one without the other.
func (r *request) annotate(ctx context.Context, value *string) error {
	annotations := map[string]*string{coredump.SnapshotAnnotation: value, coredump.SnapshotExactAnnotation: nil}
	if r.exact && value != nil && *value == r.value {
		annotations[coredump.SnapshotExactAnnotation] = value
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"uid": r.pod.UID, "annotations": annotations}})
	if err != nil {
		return err
	}
	_, err = r.Core.CoreV1().Pods(r.Namespace).Patch(ctx, r.pod.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	return err
}

// snapshots returns the requested snapshots of the container.
func (r *request) snapshots(ctx context.Context) ([]v1alpha1.PodCrash, error) {
	t := cluster.Target{Pod: r.pod.Name, Container: r.container, UID: string(r.pod.UID)}
	list, err := r.Dumps.CoredumpV1alpha1().PodCrashes(r.Namespace).List(ctx, t.Options())
	if cli.HTTPStatus(err) == http.StatusNotFound {
		return nil, errors.New("the cluster has no coredump API")
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(list.Items, func(c v1alpha1.PodCrash) bool {
		return !c.Spec.Process.Snapshot || crash.IsCompanion(&c.Spec)
	}), nil
}

// selectContainer returns the name of a container: the given one, or the default one.
func selectContainer(pod *corev1.Pod, name string) (string, error) {
	var names []string
	for _, c := range pod.Spec.Containers {
		names = append(names, c.Name)
	}
	if name == "" {
		name = pod.Annotations[defaultContainer]
	}
	if name == "" && len(names) == 1 {
		name = names[0]
	}
	if name == "" {
		return "", cli.Usagef("pod %s has several containers: select one of %s with --container", pod.Name, strings.Join(names, ", "))
	}
	for _, c := range pod.Spec.InitContainers { // also a sidecar
		names = append(names, c.Name)
	}
	if !slices.Contains(names, name) {
		return "", cli.NotFoundf("pod %s has no container %q, only %s", pod.Name, name, strings.Join(names, ", "))
	}
	return name, nil
}

// checkContainer returns an error if there can be no snapshot of the container.
func (r *request) checkContainer() error {
	status := containerStatus(r.pod, r.container)
	running := status.State.Running != nil
	specs := slices.Concat(r.pod.Spec.Containers, r.pod.Spec.InitContainers)
	probed := slices.ContainsFunc(specs, func(c corev1.Container) bool { return c.Name == r.container && c.ReadinessProbe != nil })
	_, static := r.pod.Annotations[corev1.MirrorPodAnnotationKey]
	switch {
	case static:
		return fmt.Errorf("pod %s is a static pod, of which the node handler takes no snapshots", r.pod.Name)
	case !r.whenUnready && !running:
		return fmt.Errorf("container %s of pod %s is not running", r.container, r.pod.Name)
	case r.whenUnready && !probed:
		return fmt.Errorf("container %s of pod %s has no readiness probe, so it never stops being ready", r.container, r.pod.Name)
	case r.whenUnready && running && !status.Ready:
		return fmt.Errorf("container %s of pod %s is not ready; to take a snapshot now, omit --when-unready", r.container, r.pod.Name)
	}
	return nil
}
