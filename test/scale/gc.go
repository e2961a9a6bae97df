// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	logsapi "k8s.io/component-base/logs/api/v1"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/textlogger"

	"example.io/coredump/cmd/gc/app"
	"example.io/coredump/pkg/storage"
)

// Each run of gc configures the logs of this process.
func init() { logsapi.ReapplyHandling = logsapi.ReapplyHandlingIgnoreUnchanged }

// runHourly runs the code of gc in this process, with the clock of the bucket. The last run is an
// hour before b.end, where the clock stops. store is b, or a client of it. Only errors are logged.
func (b *Bucket) runHourly(ctx context.Context, store storage.Bucket, runs int, flags []string) error {
	var namespaces []runtime.Object
	for _, n := range append(slices.Clone(b.cluster.Namespaces), Namespace{Name: metav1.NamespaceSystem, UID: b.cluster.UID}) {
		namespaces = append(namespaces, &corev1.Namespace{Name: n.Name, UID: types.UID(n.UID)})
	}
	client := fake.NewClientset(namespaces...)
	gc := app.App{
		Out: os.Stderr, Err: os.Stderr, Now: b.Now,
		OpenBucket: func(context.Context, string) (storage.Bucket, error) { return store, nil },
		Client:     func(string) (kubernetes.Interface, error) { return client, nil },
	}
	ctx = klog.NewContext(ctx, textlogger.NewLogger(textlogger.NewConfig()).V(1))
	for ; runs > 0; runs-- {
		b.clock.Store(b.end.Add(-time.Duration(runs) * gcInterval).Unix())
		if code := gc.Run(ctx, append(slices.Clone(flags), "--store=file:///unused")); code != 0 {
			return fmt.Errorf("gc has exited with %d, %d hours before the end", code, runs)
		}
	}
	return b.Advance(ctx, b.end)
}
