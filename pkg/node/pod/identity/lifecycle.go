// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/podexit"
)

// maxResponse limits a Job, and the Events of a pod, of which tenants can create any number.
const maxResponse = 1 << 20

// Lifecycle describes the runs of the containers of this node. It is safe for concurrent use.
type Lifecycle struct {
	*CRI
	// Kubernetes is nil without Kubernetes.
	Kubernetes *Kubernetes
}

// End returns what the API shows about a run that has ended at a time. It sends no request.
func (l Lifecycle) End(r Run, finished time.Time) podexit.Status {
	p, c := l.find(r)
	if c == nil {
		return podexit.Status{Unknown: true}
	}
	id := r.ContainerID
	s := podexit.Status{
		Role:        c.Role,
		Grace:       p.Grace,
		Requested:   p.stopsAt(id, finished),
		Deleting:    p.Terminating || !p.Deleted.IsZero(),
		Halted:      p.Halted,
		Succeeded:   p.Succeeded,
		Undisturbed: c.Undisturbed == id && c.Replaced != id,
		Principal:   p.Principal == c.Name,
	}
	s.DeletedBefore = !p.TerminatingSince.IsZero() && !p.TerminatingSince.After(finished)
	s.Role.Always = c.Restarts // the files of earlier releases lack it
	if run := c.instance(id); run != nil {
		s.Reported = c.runningID() != id
		s.Ran = run.Ran
		s.NeverReady = run.Ran && !run.WasReady
		s.Unready = run.Unready
		s.Termination = run.termination
		if s.Message = run.hookError; s.Message != "" {
			s.Ending = v1alpha1.EndingPostStartHook
		}
	}
	if s.Principal && p.Failure != "" {
		s.Ending = p.Failure
		s.Message = p.failureMessage
	}
	return s
}

// MemoryLimit returns the limit in the spec of a container in bytes, or 0 if it has none or is
// unknown. It sends no request.
func (l Lifecycle) MemoryLimit(r Run) int64 {
	if _, c := l.find(r); c != nil {
		return c.MemoryLimit
	}
	return 0
}

// JobExpired requests the Job of a run, and reports whether it had reached its deadline when its
// pod was deleted. It reports false if the Job no longer exists.
func (l Lifecycle) JobExpired(ctx context.Context, r Run) (bool, error) {
	p, _ := l.find(r)
	if p == nil || p.Owner == nil {
		return false, nil
	}
	var job batchv1.Job
	err := getJSON(ctx, l.Kubernetes.client.RESTClient().Get().AbsPath("/apis/batch/v1").
		Namespace(r.Namespace).Resource("jobs").Name(p.Owner.Name), &job)
	if apierrors.IsNotFound(err) {
		return false, nil
	} else if err != nil {
		return false, fmt.Errorf("get the Job of pod %s/%s: %w", r.Namespace, r.Pod, err)
	}
	return string(job.UID) == p.Owner.UID && expired(&job, p.TerminatingSince), nil
}

// expired reports whether a Job has failed at its deadline, or had reached it at a time of
// kube-apiserver. The controller deletes the pods before it updates the Job.
func expired(job *batchv1.Job, deleted time.Time) bool {
	for _, c := range job.Status.Conditions {
		if c.Status == corev1.ConditionTrue {
			return c.Reason == batchv1.JobReasonDeadlineExceeded
		}
	}
	seconds := job.Spec.ActiveDeadlineSeconds
	suspended := job.Spec.Suspend != nil && *job.Spec.Suspend
	if seconds == nil || job.Status.StartTime == nil || suspended {
		return false
	}
	return deleted.Unix()-job.Status.StartTime.Unix() >= *seconds
}

// getJSON sends a request, and decodes at most maxResponse bytes of its response.
func getJSON(ctx context.Context, r *rest.Request, to any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	body, err := r.SetHeader("Accept", "application/json").Stream(ctx)
	if err != nil {
		return err
	}
	defer body.Close()
	return json.NewDecoder(io.LimitReader(body, maxResponse)).Decode(to)
}

// Events requests the Events of the pod of a run, which needs the verb list for events. Call it
// only if End knows the pod.
func (l Lifecycle) Events(ctx context.Context, r Run) ([]corev1.Event, error) {
	var list corev1.EventList
	err := getJSON(ctx, l.Kubernetes.client.RESTClient().Get().Namespace(r.Namespace).Resource("events").
		Param("fieldSelector", podexit.EventSelector(r.PodUID)), &list)
	if err != nil {
		return nil, fmt.Errorf("list the Events of pod %s/%s: %w", r.Namespace, r.Pod, err)
	}
	return list.Items, nil
}

// find returns the pod and the container of a run. The container is nil if either is unknown.
func (l Lifecycle) find(r Run) (*pod, *container) {
	if l.Kubernetes == nil {
		return nil, nil
	}
	p := l.Kubernetes.cache.byCgroup(r.ID, Container{Namespace: r.Namespace, Pod: r.Pod})
	if p == nil {
		return nil, nil
	}
	return p, p.container(r.Name)
}
