// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package check

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	coredumpfake "example.io/coredump/pkg/generated/clientset/versioned/fake"
)

func handler(ready corev1.ConditionStatus) *corev1.Pod {
	return &corev1.Pod{
		Namespace: "system", Name: "handler-1", Labels: map[string]string{"app.kubernetes.io/name": "coredump-nodehandler"},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
	}
}

// newChecker returns a checker for an exitPod with the UID "new". The API returns listErr, or has
// one record of a pod with the UID recorded.
func newChecker(recorded string, listErr error, objects ...runtime.Object) (*checker, *strings.Builder) {
	core := fake.NewClientset(append(objects,
		&corev1.ServiceAccount{Namespace: "system", Name: account, UID: "owner"},
		&corev1.Pod{
			Namespace: "system", Name: exitPod, UID: "new",
			Spec: corev1.PodSpec{NodeName: "node-1"},
		})...)
	api := coredumpfake.NewSimpleClientset()
	api.PrependReactor("list", "podcrashes", func(a clienttesting.Action) (bool, runtime.Object, error) {
		list := &v1alpha1.PodCrashList{}
		if a.(clienttesting.ListAction).GetListRestrictions().Fields.Matches(fields.Set{"spec.podName": exitPod, "spec.podUID": recorded}) {
			list.Items = make([]v1alpha1.PodCrash, 1)
		}
		return true, list, listErr
	})
	out := &strings.Builder{}
	return &checker{core: core.CoreV1(), api: api.CoredumpV1alpha1(), namespace: "system", timeout: time.Minute, out: out}, out
}

func TestOnlyTheRecordOfThisPodPasses(t *testing.T) {
	for name, test := range map[string]struct {
		recorded string
		listErr  error
		pods     []runtime.Object
		want     []string
	}{
		"record": {recorded: "new", want: []string{"node-1 has recorded"}},
		"record of an earlier test": {
			recorded: "old", pods: []runtime.Object{handler(corev1.ConditionTrue)},
			want: []string{"involvedObject.name=node-1", "is ready", "logs -n system handler-1", "opted out"},
		},
		"node handler not ready": {pods: []runtime.Object{handler(corev1.ConditionFalse)}, want: []string{"is not ready"}},
		"no node handler":        {want: []string{"Found no node handler"}},
		"no API":                 {listErr: errors.New("503"), want: []string{"API for crashes is unavailable"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, out := newChecker(test.recorded, test.listErr, test.pods...)
				if err := c.awaitRecord(t.Context()); (err == nil) != (test.recorded == "new") {
					t.Errorf("awaitRecord() = %v, want success only with the record of the UID new", err)
				}
				for _, want := range test.want {
					if !strings.Contains(out.String(), want) {
						t.Errorf("awaitRecord() prints\n%s\nwant %q", out, want)
					}
				}
			})
		})
	}
}

func TestOnlyTheFirstRunFails(t *testing.T) {
	c, _ := newChecker("", nil, handler(corev1.ConditionTrue))
	marker := filepath.Join(t.TempDir(), "exited")
	for run, want := range []error{errOnPurpose, nil} {
		if err := c.exitOnce(t.Context(), marker); !errors.Is(err, want) {
			t.Errorf("run %d: exitOnce() = %v, want %v", run, err, want)
		}
	}
	pod, err := c.core.Pods("system").Get(t.Context(), exitPod, metav1.GetOptions{})
	if err != nil || len(pod.OwnerReferences) != 1 || pod.OwnerReferences[0].UID != "owner" {
		t.Errorf("the pod has the owners %v, %v, want the service account", pod.OwnerReferences, err)
	}
}

func TestExitWaitsForTheNodeHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newChecker("", nil, handler(corev1.ConditionFalse))
		result := make(chan error, 1)
		go func() { result <- c.exitOnce(t.Context(), filepath.Join(t.TempDir(), "exited")) }()
		synctest.Wait()
		if len(result) != 0 {
			t.Error("exitOnce() has returned at once, want it to wait for a ready node handler")
		}
		if err := <-result; !errors.Is(err, errOnPurpose) {
			t.Errorf("after the timeout, exitOnce() = %v, want %v", err, errOnPurpose)
		}
	})
}
