// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/admission"
)

// lateCluster is a cluster of package synctest. Its node has known the namespace of its pod for two
// seconds.
type lateCluster struct {
	*cluster
	down atomic.Bool
	// delay is the time that each request for a namespace takes.
	delay atomic.Int64
}

func newLateCluster(t *testing.T) *lateCluster {
	t.Helper()
	p := livePod(uid1, ctr1)
	p.Annotations = map[string]string{AnnotationPrefix + "snapshot": "app"}
	c := &lateCluster{cluster: newCluster(t, teamNamespace(), p)}
	time.Sleep(2 * time.Second)
	c.PrependReactor("get", "namespaces", func(clienttesting.Action) (bool, runtime.Object, error) {
		time.Sleep(time.Duration(c.delay.Load()))
		return c.down.Load(), nil, errors.New("refused")
	})
	return c
}

func (c *lateCluster) label(t *testing.T, capture string) {
	t.Helper()
	n := teamNamespace()
	n.Labels = map[string]string{admission.KeyCapture: capture}
	_, err := c.CoreV1().Namespaces().Update(t.Context(), n, metav1.UpdateOptions{})
	must(t, err)
}

// crash returns the identity for the decision about a crash now.
func (c *lateCluster) crash(t *testing.T) Container {
	t.Helper()
	w, err := c.sources(nil).Lookup(t.Context(), cgroup.ID{PodUID: uid1, ContainerID: ctr1}, time.Now())
	must(t, err)
	return w
}

func checkLabel(t *testing.T, what string, w Container, want string, unconfirmed bool) {
	t.Helper()
	if got := w.NamespaceLabels[admission.KeyCapture]; got != want || w.Unconfirmed != unconfirmed {
		t.Errorf("%s: capture=%q with Unconfirmed=%t, want %q with %t", what, got, w.Unconfirmed, want, unconfirmed)
	}
}

func TestRunningPodsGetTheNewestLabelsOfTheirNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLateCluster(t)
		c.label(t, "disabled")
		checkLabel(t, "crash directly after the label", c.crash(t), "disabled", false)
		checkLabel(t, "request for a snapshot", c.PodsWithAnnotation(AnnotationPrefix + "snapshot")[0], "disabled", true)
		c.down.Store(true)
		time.Sleep(time.Second)
		checkLabel(t, "crash during an outage", c.crash(t), "disabled", true)

		c.down.Store(false)
		c.label(t, "enabled")
		time.Sleep(optedOutInterval)
		c.down.Store(true)
		checkLabel(t, "first crash after the end of the opt-out", c.crash(t), "enabled", true)
	})
}

func TestSlowAnswerConfirmsTheLabelsAfterTheDecision(t *testing.T) {
	useDefault(t, &confirmTimeout)
	synctest.Test(t, func(t *testing.T) {
		c := newLateCluster(t)
		c.label(t, "disabled")
		c.delay.Store(int64(5 * time.Second))
		c.ClearActions()
		crash := time.Now()
		w := c.crash(t)
		if !w.Unconfirmed || time.Since(crash) > confirmTimeout {
			t.Errorf("Lookup = %+v after %v, want Unconfirmed within %v", w, time.Since(crash), confirmTimeout)
		}
		w, err := c.Confirm(t.Context(), w, crash)
		must(t, err)
		checkLabel(t, "Confirm", w, "disabled", false)
		if n := len(c.Actions()); n != 1 {
			t.Errorf("%d requests, want one for Lookup and Confirm together", n)
		}
	})
}

func isCaptured(c Container) bool {
	return admission.New(admission.Config{Capture: true}).CaptureEnabled(c.AdmissionPod())
}

func TestOptOutThatTheWatchHasMissedAppliesAfterAnOutage(t *testing.T) {
	disabled := map[string]string{admission.KeyCapture: "disabled"}
	for place, meta := range map[string]metav1.ObjectMeta{"annotation": {Annotations: disabled}, "label": {Labels: disabled}} {
		synctest.Test(t, func(t *testing.T) {
			c := newLateCluster(t)
			c.label(t, "enabled")
			c.down.Store(true)
			crash := time.Now().Truncate(time.Second)
			w := c.crash(t)
			if _, err := c.Confirm(t.Context(), w, crash); !errors.Is(err, ErrUnavailable) {
				t.Errorf("Confirm during the outage = %v, want ErrUnavailable", err)
			}
			c.PrependReactor("get", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
				p := livePod(uid1, ctr1)
				p.Labels = meta.Labels
				p.Annotations = meta.Annotations
				return true, p, nil
			})
			c.down.Store(false)
			time.Sleep(outageInterval)
			if w, err := c.Confirm(t.Context(), w, crash); err != nil || isCaptured(w) {
				t.Errorf("Confirm = %+v, %v; want the %s capture=disabled", w, err, place)
			}
		})
	}
}

func TestConfirmWaitsForTheLastSettingsOfAPodThatWasDeletedDuringAnOutage(t *testing.T) {
	for _, watchResumes := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := newLateCluster(t)
			c.label(t, "enabled")
			c.down.Store(true)
			crash := time.Now().Truncate(time.Second)
			w := c.crash(t)
			c.PrependReactor("get", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
				return true, nil, apierrors.NewNotFound(corev1.Resource("pods"), w.Pod)
			})
			c.down.Store(false)
			time.Sleep(outageInterval)
			if _, err := c.Confirm(t.Context(), w, crash); !errors.Is(err, ErrUnavailable) {
				t.Errorf("Confirm before the watch has resumed = %v, want ErrUnavailable", err)
			}
			if watchResumes {
				last := livePod(uid1, ctr1)
				last.Annotations = map[string]string{admission.KeyCapture: "disabled"}
				must(t, c.cache.Delete(last))
			} else {
				time.Sleep(2 * time.Minute)
			}
			if w, err := c.Confirm(t.Context(), w, crash); err != nil || isCaptured(w) == watchResumes {
				t.Errorf("Confirm = %+v, %v; want an opt-out: %t", w, err, watchResumes)
			}
		})
	}
}

func TestOptOutInAnAnnotationOfANamespaceBeginsAndEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLateCluster(t)
		n := teamNamespace()
		n.Labels = nil
		n.Annotations = map[string]string{admission.KeyCapture: "disabled"}
		_, err := c.CoreV1().Namespaces().Update(t.Context(), n, metav1.UpdateOptions{})
		must(t, err)
		if isCaptured(c.crash(t)) {
			t.Error("a crash directly after the annotation is captured")
		}
		c.label(t, "enabled")
		time.Sleep(optedOutInterval)
		c.down.Store(true)
		if !isCaptured(c.crash(t)) {
			t.Error("the first crash after the end of the opt-out is not captured")
		}
	})
}

func TestLabelAnnotatedPodsLastsThroughAnOutageAndEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLateCluster(t)
		c.label(t, "annotated-pods")
		for _, down := range []bool{false, true} {
			c.down.Store(down)
			if time.Sleep(time.Second); isCaptured(c.crash(t)) {
				t.Errorf("a pod without the annotation is captured; kube-apiserver is down: %t", down)
			}
		}
		c.down.Store(false)
		c.label(t, "enabled")
		time.Sleep(optedOutInterval)
		c.down.Store(true)
		if !isCaptured(c.crash(t)) {
			t.Error("the first crash after the end of the opt-out is not captured")
		}
	})
}

func TestOptOutAppliesAfterTheDeletionOfItsNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLateCluster(t)
		c.label(t, "disabled")
		time.Sleep(refreshInterval)
		must(t, c.CoreV1().Namespaces().Delete(t.Context(), "team", metav1.DeleteOptions{}))
		checkLabel(t, "first crash", c.crash(t), "disabled", false)
	})
}

func TestSavedOptOutAppliesIfPodAndNamespaceAreGone(t *testing.T) {
	partial := Container{Namespace: "team", Unconfirmed: true, NamespaceLabels: map[string]string{admission.KeyCapture: "disabled"}}
	w, err := newCluster(t).Confirm(t.Context(), partial, time.Now())
	must(t, err)
	checkLabel(t, "Confirm", w, "disabled", false)
}

func TestFileOfAVolumeWaitsForTheSettingsOfItsNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLateCluster(t)
		r := &VolumeRequest{Pod: c.PodsWithAnnotation(AnnotationPrefix + "snapshot")[0]}
		r.Writers = []string{"app"}
		c.label(t, "disabled")
		written := time.Now()
		c.down.Store(true)
		if _, err := c.sources(nil).VolumeWriter(t.Context(), r, RunStart{}, written); !errors.Is(err, ErrUnavailable) {
			t.Errorf("VolumeWriter during an outage = %v, want ErrUnavailable", err)
		}
		c.down.Store(false)
		time.Sleep(outageInterval)
		w, err := c.sources(nil).VolumeWriter(t.Context(), r, RunStart{}, written)
		must(t, err)
		checkLabel(t, "file after the outage", w, "disabled", false)
	})
}
