// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Exit adds a record with exit code 3 of a pod of statefulset/pay. Its stored log ends with a line.
// If that is empty, the node has skipped the log.
func (c *Cluster) Exit(pod string, age time.Duration, line string) *v1alpha1.PodCrash {
	crash := ExitCode.Record(c.Crash(pod, age, Limited))
	crash.Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "pay"}
	crash.Spec.ContainerID = "containerd://" + age.String()
	crash.Status.Log = v1alpha1.LogSkipped
	if line != "" {
		crash.Status.Log = v1alpha1.LogStored
		text := fmt.Sprintf("%s stdout starting\n%[1]s stderr %s\n", Now.Add(-age).Format(time.RFC3339), line)
		c.Logs[crash.Name] = &v1alpha1.PodCrashLog{Text: text, Lines: []string{line}}
	}
	return crash
}

// Restarted adds the pod pay-0, whose container logged lines, ended like the Exit of the same age,
// and runs again.
func (c *Cluster) Restarted(age time.Duration, lines ...string) *corev1.ContainerStatus {
	end := &corev1.ContainerStateTerminated{
		ContainerID: "containerd://" + age.String(), ExitCode: ExitCode.Code, Reason: ExitCode.Reason,
		StartedAt: metav1.NewTime(Now.Add(-age - 2*time.Second)), FinishedAt: metav1.NewTime(Now.Add(-age)),
	}
	p := &corev1.Pod{Namespace: "shop", Name: "pay-0", UID: "uid-of-pay-0"}
	p.OwnerReferences = []metav1.OwnerReference{{Kind: "StatefulSet", Name: "pay", Controller: new(true)}}
	p.Spec.RestartPolicy = corev1.RestartPolicyAlways
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: "app", ContainerID: "containerd://running",
		State:                corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
		LastTerminationState: corev1.ContainerState{Terminated: end},
	}}
	c.Pods[p.Name] = p
	stamp := end.FinishedAt.Format(time.RFC3339) + " "
	c.PodLogs = map[string]string{"containerd://running": stamp + "ERROR of the next run\n"}
	for _, line := range lines {
		c.PodLogs[end.ContainerID] += stamp + line + "\n"
	}
	return &p.Status.ContainerStatuses[0]
}

func (c *Cluster) storedLog(w http.ResponseWriter, r *http.Request) {
	switch log := c.Logs[r.PathValue("name")]; {
	case c.Denied["get podcrashes/log"]:
		Refuse(w, apierrors.NewForbidden(v1alpha1.Resource("podcrashes/log"), "", errors.New("no")))
	case log == nil:
		Refuse(w, apierrors.NewResourceExpired("gone"))
	default:
		Reply(w, log)
	}
}

// podLog serves the log of the first container, as the kubelet does.
func (c *Cluster) podLog(w http.ResponseWriter, r *http.Request) {
	var id string
	status := &c.Pods[r.PathValue("name")].Status
	if all := slices.Concat(status.ContainerStatuses, status.InitContainerStatuses); r.FormValue("previous") == "true" {
		id = all[0].LastTerminationState.Terminated.ContainerID
	} else if len(all) > 0 {
		id = all[0].ContainerID
	}
	switch log, exists := c.PodLogs[id]; {
	case c.Denied["get pods/log"]:
		Refuse(w, apierrors.NewForbidden(corev1.Resource("pods/log"), "", errors.New("no")))
	case exists:
		fmt.Fprint(w, log)
	default:
		fmt.Fprint(w, "unable to retrieve container logs for ", id)
	}
}
