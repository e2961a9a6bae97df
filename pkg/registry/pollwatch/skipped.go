// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apiserver/pkg/warning"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/registry/listmeta"
)

// catchUp waits for the jobs that are not slow, and polls for their results. It does so twice,
// because a running job can be older than the request. The caller must hold polling, which other
// polls get meanwhile.
func (p *poller[T]) catchUp(ctx context.Context) error {
	for range 2 {
		if !slices.Contains(slices.Collect(maps.Values(p.behind)), nil) {
			break
		}
		jobs := slices.Collect(maps.Values(p.jobs))
		<-p.polling
		await(ctx, jobs)
		p.polling <- struct{}{}
		if err := p.poll(ctx); err != nil {
			return err
		}
	}
	return nil
}

// reportSkipped warns the client of a new watch of each skipped namespace. It returns an error
// instead if a bookmark would mark the initial state as complete: an informer then deletes the
// objects that it has not received. The caller must hold polling.
func (p *poller[T]) reportSkipped(ctx context.Context, from options) error {
	for _, namespace := range slices.Sorted(maps.Keys(p.behind)) {
		switch err := p.behind[namespace]; {
		case err == nil:
		case from.markInitialEnd:
			return fmt.Errorf("namespace %s: %w", namespace, err)
		default:
			warning.AddWarning(ctx, "", v1alpha1.SkippedWarning+namespace+": "+cmp.Or(apistatus.WhySkipped(err), "it cannot be read"))
		}
	}
	return nil
}

// withhold reports whether a record is in a skipped namespace. A new watch then gets no event for
// it, so the watches expire when the namespace can be read again. The caller must hold polling.
func (p *poller[T]) withhold(key string) bool {
	namespace := listmeta.Namespace(key)
	if p.behind[namespace] == nil {
		return false
	}
	p.withheld[namespace] = true
	return true
}

// setBehind sets p.behind, and reports whether a namespace with withheld records is no longer
// skipped. The caller must hold polling.
func (p *poller[T]) setBehind(ctx context.Context, behind map[string]error) (recovered bool) {
	for namespace, err := range behind {
		if err != nil && p.behind[namespace] == nil {
			klog.FromContext(ctx).Error(err, "Failed to read a namespace; watches of all namespaces skip it for now", "namespace", namespace)
		}
	}
	p.behind = behind
	before := len(p.withheld)
	maps.DeleteFunc(p.withheld, func(namespace string, _ bool) bool { return behind[namespace] == nil })
	return len(p.withheld) < before
}
