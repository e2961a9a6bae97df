// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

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

	"example.io/coredump/pkg/node/pod/identity"
)

// confirming is a node that confirms the settings of its pod with api.
type confirming struct {
	*node
	api *identity.Kubernetes
}

func (c confirming) VolumeWriter(ctx context.Context, _ *identity.VolumeRequest, _ identity.RunStart, at time.Time) (identity.Container, error) {
	return c.api.Confirm(ctx, identity.Container{Namespace: "shop", Unconfirmed: true}, at)
}

func TestOnlyAWaitingCoreReportsAnOutage(t *testing.T) {
	for name, content := range map[string]string{"a.hprof": hprof, "core": core} {
		synctest.Test(t, func(t *testing.T) {
			client := fake.NewSimpleClientset()
			client.PrependReactor("get", "namespaces", func(clienttesting.Action) (bool, runtime.Object, error) {
				return true, nil, errors.New("refused")
			})
			var reported atomic.Bool
			api := identity.NewKubernetes(client.CoreV1(), "n1", identity.KubernetesOptions{
				Report: func(context.Context, error) { reported.Store(true) },
			})
			n := newNode(t)
			n.Pods = confirming{n, api}
			n.write(t, name, content)
			n.runFor(t, time.Minute)
			if want := name == "core"; reported.Load() != want || len(client.Actions()) == 0 {
				t.Errorf("%s: %d requests have failed, and affect the node's readiness: %t, want some and %t",
					name, len(client.Actions()), reported.Load(), want)
			}
		})
	}
}
