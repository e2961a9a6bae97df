// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/crash/optout"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/publish/reporting"
)

// optIn sets the annotation capture=enabled and one more, and waits until the node has them.
func (f *hangingPod) optIn(t *testing.T, key, value string) {
	t.Helper()
	f.pod.Annotations = map[string]string{optout.Key: optout.Enabled, key: value}
	_, err := f.client.CoreV1().Pods("shop").Update(t.Context(), f.pod, metav1.UpdateOptions{})
	must(t, err)
	time.Sleep(snapshotInterval)
}

func TestAnnotatedPodGetsASnapshotOrAnEventByTheCurrentLabel(t *testing.T) {
	for _, c := range []struct {
		before, now string
		allowed     bool
	}{
		{optout.Disabled, optout.Disabled, false},
		{optout.Enabled, optout.Disabled, false},
		{optout.Disabled, optout.AnnotatedPods, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newHangingPod(t, c.before)
			f.label.Store(c.now)
			f.optIn(t, coredump.SnapshotAnnotation, "app")
			f.requests.handleAll(t.Context())
			if (len(f.taken) == 1) != c.allowed || f.events.has(reporting.InvalidSetting) == c.allowed {
				t.Errorf("%+v: took %v with the Events %v", c, f.taken, f.events.list)
			}
		})
	}
}

func TestAnnotatedPodGetsCopiesOnlyIfItsNamespaceAllowsIt(t *testing.T) {
	for label, want := range map[string]int{optout.Disabled: 0, optout.AnnotatedPods: 1} {
		synctest.Test(t, func(t *testing.T) {
			f := newHangingPod(t, label)
			f.optIn(t, podcopy.Annotation, "/data/core")
			if got := (CopyRequests{Pods: f.requests.Pods, Admitter: f.requests.Admitter}).current().Pods; len(got) != want {
				t.Errorf("capture=%s: the requests are %v, want %d", label, got, want)
			}
		})
	}
}
