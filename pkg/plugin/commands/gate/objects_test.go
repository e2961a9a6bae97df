// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
)

type object = map[string]any

// serve answers a request for a list of workloads, revisions or pods in the namespace shop. It
// reports whether the request is one.
func (c *controller) serve(w http.ResponseWriter, r *http.Request) bool {
	items := []object{}
	switch resource := path.Base(r.URL.Path); {
	case strings.Contains(r.URL.Path, "k8s.io/") || strings.Contains(r.URL.Path, v1alpha1.SchemeGroupVersion.Group):
		return false
	case resource == strings.ToLower(c.kind)+"s":
		items = append(items, c.workload())
	case resource == "replicasets" && c.hasReplicaSets(), resource == "controllerrevisions" && !c.hasReplicaSets():
		for _, r := range c.revisions {
			items = append(items, c.revision(r))
		}
	case resource == "pods":
		for _, p := range c.pods {
			key, value := c.label(p.version)
			if selector := r.URL.Query().Get("labelSelector"); selector == "" || selector == key+"="+value {
				items = append(items, c.pod(p))
			}
		}
	}
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(object{"items": items}) == nil
}

// label returns the label of the pods of a version.
func (c *controller) label(version string) (key, value string) {
	key = map[string]string{deployment: "pod-template-hash", argo: "rollouts-pod-template-hash"}[c.kind]
	switch c.kind {
	case statefulSet:
		return "controller-revision-hash", "web-" + version
	case daemonSet:
		return "controller-revision-hash", version
	}
	return key, version
}

// owner returns the kind and the name of the controller of the pods of a version.
func (c *controller) owner(version string) (kind, name string) {
	if c.hasReplicaSets() {
		return "ReplicaSet", "web-" + version
	}
	return c.kind, "web"
}

func (c *controller) meta(name, version string, created time.Time, ownerKind, owner string) object {
	key, value := c.label(version)
	return object{
		"namespace": "shop", "name": name, "uid": name, "creationTimestamp": created, "labels": object{key: value},
		"ownerReferences": []object{{"kind": ownerKind, "name": owner, "uid": owner, "controller": true}},
	}
}

func template(version string) object {
	return object{"spec": object{"containers": []object{{"name": "app", "image": "example.com/web:" + version}}}}
}

func (c *controller) workload() object {
	updated := c.podsOf(c.target)
	status := object{
		"observedGeneration": 2, "conditions": []object{{"type": "Progressing", "lastUpdateTime": c.progressed}},
		"currentRevision": "web-" + c.stable, "currentReplicas": c.podsOf(c.stable), "updateRevision": "web-" + c.target, "updatedReplicas": updated,
		"currentNumberScheduled": len(c.pods), "updatedNumberScheduled": updated,
	}
	if c.kind == argo {
		status = object{"observedGeneration": "2", "conditions": status["conditions"], "currentPodHash": c.target, "stableRS": c.stable}
	}
	spec := object{"template": template(c.target)}
	if c.kind == daemonSet && c.manual { // a StatefulSet can have had a partition instead
		spec["updateStrategy"] = object{"type": "OnDelete"}
	}
	meta := object{"namespace": "shop", "name": "web", "uid": "web", "generation": 2, "creationTimestamp": c.created}
	for _, r := range c.revisions {
		if r.version == c.target {
			meta["managedFields"] = written("template", r.changed)
		}
	}
	return object{"metadata": meta, "spec": spec, "status": status}
}

// written returns the managed fields of an object after a write of a field in its spec.
func written(field string, t time.Time) []object {
	return []object{{"time": t, "fieldsV1": object{"f:spec": object{"f:" + field: object{}}}}}
}

func (c *controller) revision(r *revision) object {
	meta := c.meta("web-"+r.version, r.version, r.created, c.kind, "web")
	spec := object{"template": template(r.version)}
	if !c.hasReplicaSets() {
		meta["managedFields"] = []object{{"manager": "kube-controller-manager", "operation": "Update", "time": r.changed}}
		return object{"metadata": meta, "revision": r.number(), "data": object{"spec": spec}}
	}
	key := map[string]string{deployment: "deployment.kubernetes.io/revision", argo: "rollout.argoproj.io/revision"}[c.kind]
	annotations := object{key: fmt.Sprint(r.number()), "deployment.kubernetes.io/desired-replicas": r.desired}
	if earlier := r.numbers[:len(r.numbers)-1]; len(earlier) > 0 {
		annotations[key+"-history"] = strings.ReplaceAll(strings.Trim(fmt.Sprint(earlier), "[]"), " ", ",")
	}
	meta["annotations"] = annotations
	if !r.stopped.IsZero() && c.podsOf(r.version) == 0 {
		spec["replicas"] = 0
		meta["managedFields"] = written("replicas", r.stopped)
	}
	return object{"metadata": meta, "spec": spec, "status": object{"replicas": c.podsOf(r.version)}}
}

func (c *controller) pod(p *pod) object {
	running := object{"running": object{"startedAt": duration.Later(p.started, p.crashed)}}
	container := object{"name": "app", "state": running, "ready": !p.looping, "restartCount": p.failures}
	if !p.crashed.IsZero() {
		container["lastState"] = object{"terminated": object{"exitCode": cmp.Or(p.exitCode, 139), "finishedAt": p.crashed}}
	}
	if p.looping {
		container["state"] = object{"waiting": object{"reason": "CrashLoopBackOff"}}
		container["restartCount"] = max(0, p.failures-1)
	}
	kind, owner := c.owner(p.version)
	status := object{"startTime": p.started.Add(-c.slow), "containerStatuses": []object{container}}
	maps.Copy(status, p.status)
	return object{"metadata": c.meta(p.name, p.version, p.started, kind, owner), "spec": p.spec, "status": status}
}

// record returns the record of crashes of a pod in a function. times is sorted.
func (c *controller) record(p *pod, function string, times ...time.Time) v1alpha1.PodCrash {
	key, value := c.label(p.version)
	kind, owner := c.owner(p.version)
	r := v1alpha1.PodCrash{
		Namespace: "shop", Name: fmt.Sprintf("%s.app.%d-%s-%s", p.name, times[0].Unix(), p.name, function), Labels: map[string]string{key: value}}
	r.Spec = v1alpha1.CoreDumpSpec{
		PodName: p.name, PodUID: p.name, PodStartTime: new(metav1.NewTime(p.started)), ContainerName: "app", Image: "example.com/web:" + p.version,
		Owner:   &v1alpha1.OwnerReference{Kind: kind, Name: owner},
		Process: v1alpha1.Process{Executable: "/web", Signal: 11, SignalName: "SIGSEGV", Time: metav1.NewTime(times[0])},
	}
	r.Status.Core.State = v1alpha1.CoreMissing
	r.Status.Summary = &v1alpha1.CrashSummary{Frames: []v1alpha1.CrashFrame{{Function: function, File: "/src/http.c", Line: 7, Module: "/web"}}}
	if repeats := times[1:]; len(repeats) > 0 {
		r.Status.Repeats = &v1alpha1.CrashRepeats{Count: int64(len(repeats)), LastTime: metav1.NewTime(repeats[len(repeats)-1])}
		for _, t := range repeats[:min(len(repeats), 10)] {
			r.Status.Repeats.Times = append(r.Status.Repeats.Times, metav1.NewTime(t))
		}
	}
	return r
}
