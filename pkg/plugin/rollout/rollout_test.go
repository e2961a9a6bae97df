// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/rest"
)

const day = 24 * time.Hour

var (
	begin    = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "checkout"}}
)

// meta returns the metadata of a workload, or of an object that it owns.
func meta(kind, name string, days int, labels map[string]string) metav1.ObjectMeta {
	m := metav1.ObjectMeta{Namespace: "shop", Name: name, Generation: 2, Labels: map[string]string{"app": "checkout"},
		CreationTimestamp: metav1.NewTime(begin.Add(time.Duration(days) * day))}
	maps.Copy(m.Labels, labels)
	if name == "checkout" {
		m.UID = "uid"
	} else {
		m.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: "checkout", UID: types.UID("uid"), Controller: new(true)}}
	}
	return m
}

func template(version string, labels map[string]string) corev1.PodTemplateSpec {
	t := corev1.PodTemplateSpec{ObjectMeta: meta("", "checkout", 0, labels)}
	t.ObjectMeta = metav1.ObjectMeta{Labels: t.Labels}
	t.Spec.Containers = []corev1.Container{{Name: "app", Image: "registry.example.com/checkout:" + version}}
	return t
}

// replicaSet returns a ReplicaSet that was created after some days, with the number of its last
// rollout.
func replicaSet(version string, days, number int, pods int32) *appsv1.ReplicaSet {
	hash := map[string]string{"pod-template-hash": version}
	s := &appsv1.ReplicaSet{ObjectMeta: meta("Deployment", "checkout-"+version, days, hash)}
	s.Annotations = map[string]string{deploymentNumber: fmt.Sprint(number)}
	s.Spec.Template = template(version, hash)
	s.Status.Replicas = pods
	return s
}

// describe returns the versions with the day on which their last rollout began, and the current
// one.
func describe(w *Workload) string {
	var all []string
	for _, v := range w.Versions {
		all = append(all, fmt.Sprintf("%s %s %g %t", v.Revision, v.Image[strings.LastIndexByte(v.Image, ':')+1:], v.Started.Sub(begin).Hours()/24, v.Running))
	}
	current := "none"
	if w.Current != nil {
		current = w.Current.Revision
	}
	return fmt.Sprintf("%s: %s; %d pods of %s", w.Name, strings.Join(all, ", "), w.Pods, current)
}

func TestDeployment(t *testing.T) {
	foreign := replicaSet("v9", 9, 9, 9)
	foreign.OwnerReferences[0].UID = "other"
	for name, test := range map[string]struct {
		current string // version in the template of the Deployment
		sets    []runtime.Object
		want    string
	}{
		"rollout":     {"v2", []runtime.Object{replicaSet("v1", 0, 1, 2), replicaSet("v2", 10, 2, 1), foreign}, "v1 v1 0 true, v2 v2 10 true; 1 pods of v2"},
		"not started": {"v3", []runtime.Object{replicaSet("v1", 0, 1, 0), replicaSet("v2", 10, 2, 3)}, "v1 v1 0 false, v2 v2 10 true; 0 pods of none"},
		"rollback":    {"v1", []runtime.Object{replicaSet("v1", 0, 3, 1), replicaSet("v2", 10, 2, 2)}, "v1 v1 10 true, v2 v2 10 true; 1 pods of v1"},
		"new version after a rollback": {"v3", []runtime.Object{replicaSet("v1", 0, 3, 1), replicaSet("v2", 10, 2, 0), replicaSet("v3", 15, 4, 1)},
			"v1 v1 0 true, v2 v2 10 false, v3 v3 15 true; 1 pods of v3"},
	} {
		t.Run(name, func(t *testing.T) {
			d := &appsv1.Deployment{ObjectMeta: meta("", "checkout", 0, nil)}
			d.Spec = appsv1.DeploymentSpec{Selector: selector, Template: template(test.current, nil)}
			check(t, fake.NewClientset(append(test.sets, d)...), "deployment/checkout: "+test.want)
		})
	}
}

func check(t *testing.T, c kubernetes.Interface, want string) {
	t.Helper()
	all, err := Read(t.Context(), c, "shop")
	if err != nil {
		t.Fatal(err)
	}
	if len(all) != 1 || describe(all[0]) != want {
		t.Errorf("want %s", want)
		for _, w := range all {
			t.Errorf("got  %s", describe(w))
		}
	}
}

func revision(kind, version string, days int, number int64) *appsv1.ControllerRevision {
	r := &appsv1.ControllerRevision{ObjectMeta: meta(kind, "checkout-"+version, days, map[string]string{"controller-revision-hash": version}), Revision: number}
	r.Data.Raw = fmt.Appendf(nil, `{"spec":{"template":{"$patch":"replace","spec":{"containers":[{"image":"checkout:%s"}]}}}}`, version)
	return r
}

func TestStatefulSet(t *testing.T) {
	s := &appsv1.StatefulSet{ObjectMeta: meta("", "checkout", 0, nil), Spec: appsv1.StatefulSetSpec{Selector: selector}}
	s.Status = appsv1.StatefulSetStatus{ObservedGeneration: 2, CurrentRevision: "checkout-v1", CurrentReplicas: 2, UpdateRevision: "checkout-v2", UpdatedReplicas: 1}
	revisions := []runtime.Object{revision("StatefulSet", "v1", 0, 1), revision("StatefulSet", "v2", 10, 2)}
	check(t, fake.NewClientset(append(revisions, s)...), "statefulset/checkout: checkout-v1 v1 0 true, checkout-v2 v2 10 true; 1 pods of checkout-v2")
	s.Status.ObservedGeneration = 1
	check(t, fake.NewClientset(append(revisions, s)...), "statefulset/checkout: checkout-v1 v1 0 true, checkout-v2 v2 10 true; 1 pods of none")
}

// After a rollback, the controller does not replace a pod that never becomes ready.
func TestStuckPodOfStatefulSetCanHaveAnyVersion(t *testing.T) {
	s := &appsv1.StatefulSet{ObjectMeta: meta("", "checkout", 0, nil), Spec: appsv1.StatefulSetSpec{Selector: selector}}
	revisions := []appsv1.ControllerRevision{*revision("StatefulSet", "v1", 0, 3), *revision("StatefulSet", "v2", 10, 2)}
	for updated, want := range map[int32]bool{2: true, 3: false} {
		s.Status = appsv1.StatefulSetStatus{
			Replicas: 3, CurrentRevision: "checkout-v1", CurrentReplicas: updated, UpdateRevision: "checkout-v1", UpdatedReplicas: updated,
		}
		if v := ofStatefulSet(s, revisions).Version("checkout-v2"); v.Running != want || v.Uncertain != want {
			t.Errorf("%d of 3 pods are updated: v2 is running: %t, uncertain: %t; want %t", updated, v.Running, v.Uncertain, want)
		}
	}
}

func TestDaemonSet(t *testing.T) {
	d := &appsv1.DaemonSet{ObjectMeta: meta("", "checkout", 0, nil), Spec: appsv1.DaemonSetSpec{Selector: selector}}
	d.Status = appsv1.DaemonSetStatus{ObservedGeneration: 2, CurrentNumberScheduled: 3, UpdatedNumberScheduled: 3}
	rolledBack := []runtime.Object{revision("DaemonSet", "v1", 0, 3), revision("DaemonSet", "v2", 10, 2), d}
	check(t, fake.NewClientset(rolledBack...), "daemonset/checkout: v1 v1 10 true, v2 v2 10 false; 3 pods of v1")
}

// The fake client does not know Rollouts.
func TestRolloutOfArgo(t *testing.T) {
	sets := appsv1.ReplicaSetList{APIVersion: "apps/v1", Kind: "ReplicaSetList"}
	for i, version := range []string{"v1", "v2", "v3"} { // v2 was aborted
		s := replicaSet(version, 10*i, 0, 1)
		s.Labels = map[string]string{argoLabel: version}
		s.Annotations = map[string]string{argoNumber: fmt.Sprint(i + 1)}
		sets.Items = append(sets.Items, *s)
	}
	var observed string // fields of the status
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/apis/argoproj.io/v1alpha1/namespaces/shop/rollouts":
			fmt.Fprintf(w, `{"items": [{"status": {"currentPodHash": "v3", "stableRS": "v1", %s},
				"metadata": {"name": "checkout", "uid": "uid", "generation": 7, "annotations": {"rollout.argoproj.io/workload-generation": "3"}}}]}`, observed)
		case "/apis/apps/v1/namespaces/shop/replicasets":
			data, _ := json.Marshal(&sets)
			_, _ = w.Write(data)
		default:
			kind := map[string]string{"deployments": "DeploymentList", "controllerrevisions": "ControllerRevisionList",
				"statefulsets": "StatefulSetList", "daemonsets": "DaemonSetList"}[path.Base(r.URL.Path)]
			fmt.Fprintf(w, `{"apiVersion": "apps/v1", "kind": %q}`, kind)
		}
	}))
	server.Start()
	c, err := kubernetes.NewForConfig(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	for fields, current := range map[string]string{
		`"observedGeneration": "7"`:                                    "1 pods of v3",
		`"observedGeneration": "6"`:                                    "0 pods of none",
		`"observedGeneration": "5d8b7c6f9"`:                            "1 pods of v3",
		`"observedGeneration": "7", "workloadObservedGeneration": "3"`: "1 pods of v3",
		`"observedGeneration": "7", "workloadObservedGeneration": "2"`: "0 pods of none",
	} {
		observed = fields
		check(t, c, "rollout/checkout: v1 v1 0 true, v2 v2 10 true, v3 v3 20 true; "+current)
	}
}
