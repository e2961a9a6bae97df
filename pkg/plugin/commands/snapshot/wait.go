// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/eventtext"
	"example.io/coredump/pkg/plugin/cli"
)

const (
	// pollInterval is the time between requests. The record of a snapshot is available after a
	// few seconds.
	pollInterval = time.Second
	// failurePolls is the number of further requests for the record after a failure. A node also
	// reports one if only the core has failed, and the Event can come first.
	failurePolls = 3
	// notTaken is the beginning of the Event about a failure.
	notTaken = eventtext.NoSnapshot
)

// wait returns the record of the snapshot. It returns an error if the snapshot fails, or if there
// is no result before the timeout, after which it removes the annotation. 0 means no limit.
func (r *request) wait(ctx context.Context, timeout time.Duration) (c *v1alpha1.PodCrash, err error) {
	if r.whenUnready {
		fmt.Fprintf(r.App.ErrOut, "waiting until container %s stops being ready; the snapshot is also taken if you interrupt this command\n", r.container)
	}
	if r.exact {
		fmt.Fprintln(r.App.ErrOut, "for an exact core, the process stops for "+exactPause)
	}
	interval := r.App.PollInterval
	if !r.whenUnready { // which can take days
		interval = min(interval, pollInterval)
	}
	limited, cancel := cli.WithTimeout(ctx, timeout)
	defer cancel()
	var failure string
	polls := 0
	err = r.App.Poll(limited, interval, func(ctx context.Context) (done bool, err error) {
		if c, err = r.record(ctx); c != nil || err != nil {
			return c != nil, err
		}
		if failure != "" {
			polls++
			return polls >= failurePolls, nil
		}
		if failure, err = r.failure(ctx); failure != "" || err != nil {
			return false, err
		}
		return false, r.checkPod(ctx)
	})
	switch {
	case c == nil && failure != "":
		return nil, errors.New(failure)
	case errors.Is(err, cli.ErrTimeout):
		return nil, r.expire(ctx, timeout)
	}
	return c, err
}

// record returns the record of the snapshot, or nil if there is none yet.
func (r *request) record(ctx context.Context) (*v1alpha1.PodCrash, error) {
	all, err := r.snapshots(ctx)
	if err != nil {
		return nil, err
	}
	for i := range all {
		if !r.earlierCrashes[all[i].Name] {
			return &all[i], nil
		}
	}
	return nil, nil
}

// checkPod returns an error if the pod has been deleted.
func (r *request) checkPod(ctx context.Context) error {
	pod, err := r.Core.CoreV1().Pods(r.Namespace).Get(ctx, r.pod.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) || err == nil && pod.UID != r.pod.UID {
		return fmt.Errorf("pod %s has been deleted, and there is no snapshot of it yet", r.pod.Name)
	}
	return err
}

// failure returns the message with which the node has reported a failure of the request, or "".
func (r *request) failure(ctx context.Context) (message string, err error) {
	selector := fields.Set{"involvedObject.uid": string(r.pod.UID), "reason": coredump.SnapshotFailedReason}
	events, err := r.Core.CoreV1().Events(r.Namespace).List(ctx, metav1.ListOptions{FieldSelector: selector.String()})
	if err != nil {
		return "", err
	}
	for _, e := range events.Items {
		if e.Related != nil && e.Related.FieldPath == r.value {
			return e.Message, nil
		}
	}
	return "", nil
}

// expire withdraws the request, so that the snapshot is not taken much later.
func (r *request) expire(ctx context.Context, timeout time.Duration) error {
	node := r.pod.Spec.NodeName
	err := fmt.Errorf("node %s has not taken the snapshot within %v: its node handler may not be running", node, timeout)
	if r.whenUnready {
		err = fmt.Errorf("container %s did not stop being ready within %v", r.container, timeout)
	}
	if removeErr := r.annotate(ctx, nil); removeErr != nil {
		err = fmt.Errorf("%w\nThe request stays in the annotation %s: %w", err, coredump.SnapshotAnnotation, removeErr)
	}
	return err
}
