// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
)

// unavailableAPI returns a Kubernetes that gets no namespaces, and the number of errors that affect
// the node's readiness.
func unavailableAPI() (*identity.Kubernetes, *atomic.Int32) {
	client := fake.NewSimpleClientset()
	client.PrependReactor("get", "namespaces", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, errors.New("refused")
	})
	reported := &atomic.Int32{}
	api := identity.NewKubernetes(client.CoreV1(), "n1", identity.KubernetesOptions{
		Report: func(_ context.Context, result error) {
			if result != nil {
				reported.Add(1)
			}
		},
	})
	return api, reported
}

// Tenants decide about heap profiles, so those must not make an idle node unready.
func TestHeapProfilesReportNoOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api, reported := unavailableAPI()
		pod := identity.Container{Namespace: "shop", Verified: true, Unconfirmed: true}
		profiles := HeapProfiles{
			Admitter: admission.New(admission.Config{}), Confirm: api.Confirm,
			Lookup: func(context.Context, cgroup.ID, time.Time) (identity.Container, error) { return pod, nil },
		}
		profiles.Read(t.Context(), cgroup.ID{})
		if n := reported.Load(); n != 0 {
			t.Errorf("%d errors are reported without a crash, want none", n)
		}
		time.Sleep(time.Minute)
		if _, err := api.Confirm(t.Context(), pod, time.Now()); err == nil || reported.Load() != 1 {
			t.Errorf("Confirm for a crash returns %v and reports %d errors, want one error", err, reported.Load())
		}
	})
}

func TestOnlyAnExitThatMayBeStoredReportsAnOutage(t *testing.T) {
	for name, tc := range map[string]struct {
		code                        int32
		optedOut, unknown, reported bool
	}{
		"failure":                         {code: 1, reported: true},
		"failure in an unknown namespace": {code: 1, unknown: true, reported: true},
		"failure of a pod that opts out":  {code: 1, optedOut: true},
		"success":                         {},
		"success in an unknown namespace": {unknown: true},
		"success of a pod that opts out":  {optedOut: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			api, reported := unavailableAPI()
			f := newFixture(t)
			f.identity.result.Unconfirmed = true
			if tc.optedOut {
				f.identity.result.NamespaceLabels = disabled
			}
			r := &fakeRuntime{log: "done"}
			f.recordExits(t, r, "", func(o *testOptions) {
				o.confirm = api.Confirm
				if tc.unknown { // Lookup then waits for the namespace too
					o.Resolver = identity.NewResolver(func(ctx context.Context, _ cgroup.ID, at time.Time) (identity.Container, error) {
						return o.confirm(ctx, f.identity.result, at)
					}, time.Now())
				}
			})
			r.end("shop", "app", tc.code, map[int32]string{0: "Completed", 1: "Error"}[tc.code])
			f.watch(t, time.Minute)
			if n := reported.Load(); (n > 0) != tc.reported {
				t.Errorf("%s: %d errors affect the node's readiness, want any: %t", name, n, tc.reported)
			}
		})
	}
}
