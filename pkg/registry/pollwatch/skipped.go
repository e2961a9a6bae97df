// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apiserver/pkg/warning"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/registry/listmeta"
)

// catchUp waits for the jobs that are not slow, and polls for their results. It does so again if a
// job was older than the request. The caller must hold polling, which other polls get meanwhile.
func (p *poller[T]) catchUp(ctx context.Context, requested time.Time) error {
	for range 2 {
		var jobs []*job
		again := false
		for namespace, err := range p.behind {
			if j := p.jobs[namespace]; err == nil {
				again = again || j == nil || j.created.Before(requested)
				if j != nil {
					jobs = append(jobs, j)
				}
			}
		}
		if len(jobs) == 0 && !again {
			break
		}
		<-p.polling
		await(ctx, jobs)
		p.polling <- struct{}{}
		if err := p.poll(ctx); err != nil || !again {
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
