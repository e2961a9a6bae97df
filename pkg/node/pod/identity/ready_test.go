// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/node/health"
	"example.io/coredump/pkg/node/pod/admission"
)

var errForbidden = apierrors.NewForbidden(corev1.Resource("namespaces"), "team", errors.New("no binding"))

// trackedCluster is a lateCluster that reports to the components of a node.
type trackedCluster struct {
	*lateCluster
	health.Components
	// failure is the result of requests for namespaces, unless it is nil.
	failure  atomic.Pointer[error]
	requests atomic.Int32
}

func newTrackedCluster(t *testing.T, failure error) *trackedCluster {
	t.Helper()
	c := &trackedCluster{lateCluster: newLateCluster(t)}
	c.label(t, admission.Enabled) // a namespace that has opted out is requested each minute
	c.crash(t)
	time.Sleep(time.Second)
	c.failure.Store(&failure)
	c.PrependReactor("get", "namespaces", func(clienttesting.Action) (bool, runtime.Object, error) {
		c.requests.Add(1)
		err := *c.failure.Load()
		return err != nil, nil, err
	})
	c.namespaces.mu.Lock()
	defer c.namespaces.mu.Unlock()
	c.namespaces.report = c.Track(health.ComponentKubeAPI)
	return c
}

// unreadyAfter calls step every ten seconds. It returns the time after which the node is unready,
// or 0 if it stays ready for an hour.
func (c *trackedCluster) unreadyAfter(step func()) time.Duration {
	for began := time.Now(); time.Since(began) < time.Hour; time.Sleep(10 * time.Second) {
		if step(); c.Err() != nil {
			return time.Since(began)
		}
	}
	return 0
}

func TestIdleNodeIsUnreadyWhileKubeAPIServerRefusesIt(t *testing.T) {
	for _, refusal := range []error{errForbidden, apierrors.NewUnauthorized("expired")} {
		synctest.Test(t, func(t *testing.T) {
			c := newTrackedCluster(t, refusal)
			if got := c.unreadyAfter(func() {}); got < 14*time.Minute || got > 17*time.Minute {
				t.Fatalf("with %v, the node is unready after %v, want five minutes after the next refresh", refusal, got)
			}
			c.requests.Store(0)
			time.Sleep(time.Hour)
			if err := c.Err(); !errors.Is(err, refusal) || !strings.Contains(err.Error(), "get namespace team") {
				t.Errorf("after an hour, the components report %v, want %v", err, refusal)
			}
			if got := c.requests.Load(); got > 66 {
				t.Errorf("%d requests in an hour, want one each minute and those of the refresh", got)
			}
			c.failure.Store(new(error))
			time.Sleep(time.Minute + time.Second)
			c.requests.Store(0)
			if err := c.Err(); err != nil {
				t.Errorf("a minute after the repair, the components report %v, want nil", err)
			}
			if time.Sleep(time.Hour); c.requests.Load() > 6 {
				t.Errorf("%d requests in the hour after the repair, want only those of the refresh", c.requests.Load())
			}
		})
	}
}

func TestOutageMakesANodeUnreadyOnlyWhileACrashWaits(t *testing.T) {
	outage := apierrors.NewServiceUnavailable("etcd is down")
	for name, tc := range map[string]struct {
		step    func(*testing.T, *trackedCluster, Container)
		unready bool
	}{
		"idle":                          {step: func(*testing.T, *trackedCluster, Container) {}},
		"containers of a known pod end": {step: func(t *testing.T, c *trackedCluster, _ Container) { c.crash(t) }},
		"the cluster's UID is unknown": {step: func(t *testing.T, c *trackedCluster, _ Container) {
			_, _ = c.ClusterUID(t.Context())
		}},
		"a snapshot waits": {step: func(t *testing.T, c *trackedCluster, w Container) {
			_, _ = c.Confirm(WithoutCrash(t.Context()), w, time.Now())
		}},
		"a known pod writes core files": {step: func(t *testing.T, c *trackedCluster, _ Container) {
			c.identify(t, at(150))
		}},
		"the core file of another pod waits": {unready: true, step: func(t *testing.T, c *trackedCluster, _ Container) {
			d := crash(at(150))
			d.Spec.PodName = "other"
			_, _ = c.sources(nil).Identify(t.Context(), d)
		}},
		"a crash waits": {unready: true, step: func(t *testing.T, c *trackedCluster, w Container) {
			_, _ = c.Confirm(t.Context(), w, time.Now())
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newTrackedCluster(t, outage)
			w := c.crash(t)
			got := c.unreadyAfter(func() { tc.step(t, c, w) })
			if (got > 0) != tc.unready || got.Truncate(time.Minute) > 5*time.Minute {
				t.Errorf("%s: the node is unready after %v (0: never), want after five minutes: %t", name, got, tc.unready)
			}
		})
	}
}

// kube-apiserver can send 401 and 403 while it starts or stops.
func TestOneRefusalBeforeAnOutageLeavesAnIdleNodeReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrackedCluster(t, errForbidden)
		c.crash(t)
		c.failure.Store(new(errors.New("connection refused")))
		if got := c.unreadyAfter(func() {}); got > 0 {
			t.Errorf("the node is unready after %v with %v, want it to stay ready", got, c.Err())
		}
	})
}
