// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestRunsWithGeneratedNamesAreOneWorkload(t *testing.T) {
	const jobs = "/apis/batch/v1/namespaces/team/jobs/"
	owners := map[string]string{
		jobs + "nightly-x7k2p": `"uid": "u", "generateName": "nightly-"`,
		jobs + "sync-29384756": `"uid": "u"`,
		jobs + "sync-pgsql":    `"uid": "u"`,
		jobs + "again-x7k2p":   `"uid": "of another Job", "generateName": "again-"`,
		jobs + "own-name":      `"uid": "u", "generateName": "ignored-"`,
		"/apis/argoproj.io/v1alpha1/namespaces/team/workflows/etl-b4n9q": `"uid": "u", "generateName": "etl-"`,
	}
	var requests atomic.Int32
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if owners[r.URL.Path] == "" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprintf(w, `{"metadata": {"name": %q, %s}}`, r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:], owners[r.URL.Path])
	}))
	server.Start()
	k := NewKubernetes(corev1client.NewForConfigOrDie(&rest.Config{Host: server.URL, QPS: -1}), "n1", KubernetesOptions{})
	ownedBy := func(apiVersion, kind, name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Name: name + "-zzzzz", GenerateName: name + "-",
			OwnerReferences: []metav1.OwnerReference{{APIVersion: apiVersion, Kind: kind, Name: name, UID: "u", Controller: new(true)}}}
	}
	for want, meta := range map[string]metav1.ObjectMeta{
		"job/nightly":      ownedBy("batch/v1", "Job", "nightly-x7k2p"),
		"cronjob/sync":     ownedBy("batch/v1", "Job", "sync-29384756"),
		"job/sync-pgsql":   ownedBy("batch/v1", "Job", "sync-pgsql"),
		"job/again-x7k2p":  ownedBy("batch/v1", "Job", "again-x7k2p"),
		"job/own-name":     ownedBy("batch/v1", "Job", "own-name"),
		"job/denied-x7k2p": ownedBy("batch/v1", "Job", "denied-x7k2p"),
		"workflow/etl":     ownedBy("argoproj.io/v1alpha1", "Workflow", "etl-b4n9q"),
		"statefulset/web":  ownedBy("apps/v1", "StatefulSet", "web"),
		"pod/runner":       {Name: "runner-x7k2p", GenerateName: "runner-"},
		"pod/build-https":  {Name: "build-https"},
		"pod/sales.load":   {Name: "sales-load-0f3kq9zt", Labels: map[string]string{"dag_id": "sales", "task_id": "load"}},
	} {
		meta.Namespace = "team"
		p := convertPod(&corev1.Pod{ObjectMeta: meta})
		c := Container{Verified: true}
		c.setPod(p, "")
		k.workloadName(t.Context(), p, patience)
		c.WorkloadName = k.workloadName(t.Context(), p, patience)
		var d v1alpha1.CoreDump
		c.Fill(&d)
		limited := c.AdmissionPod()
		w := limited.Workload()
		if limit := strings.ToLower(w.Kind) + "/" + strings.TrimSuffix(w.Name, "/"); d.Workload() != want || limit != want {
			t.Errorf("the workload is %s, and %s for the limits; want %s", d.Workload(), limit, want)
		}
	}
	if n := requests.Load(); n != 8 {
		t.Errorf("%d requests, want one for each of 6 owners, and two for the one that was denied", n)
	}
}
