// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"cmp"
	"sync"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/node/publish"
)

// Tenants choose the names of namespaces and workloads, so their series are limited. Only the first
// namespaces have their own series, which are never deleted. For workloads, see seriesTable.
const (
	// unknown is the label value for unidentified dumps and unknown signals.
	unknown = "_unknown"
	// privileged is the label value for dumps that have no identity because only root may read the
	// memory of the process.
	privileged = "_privileged"
	// other is the label value for all names beyond the limit.
	other = "_other"
	// maxNamespaces limits the namespaces.
	maxNamespaces = 200
)

// sharedNamespaces are the values of the label namespace that do not belong to one.
var sharedNamespaces = []string{unknown, privileged, other}

var (
	namespaces    = &limitedSet{limit: maxNamespaces}
	crashSeries   = &seriesTable{counter: crashesTotal}
	failureSeries = &seriesTable{counter: otherFailuresTotal}
	exitSeries    = &seriesTable{counter: exitsTotal}
	groupSeries   = &seriesTable{counter: groupCrashesTotal}
)

// limitedSet contains the first values that are added to it. It is safe for concurrent use.
type limitedSet struct {
	limit  int
	mu     sync.Mutex
	values map[string]bool
}

// add adds the value unless the set is full. It reports whether the set contains the value, and
// whether it was added now.
func (s *limitedSet) add(value string) (contains, added bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.values[value] || len(s.values) == s.limit {
		return s.values[value], false
	}
	if s.values == nil {
		s.values = map[string]bool{}
	}
	s.values[value] = true
	return true, true
}

// namespaceLabel returns the value of the label namespace for a crash.
func namespaceLabel(c *publish.Crash) string {
	namespace := c.Container.Namespace
	switch {
	case !c.Container.Verified && c.Meta.Privileged() && !c.Meta.Untrusted:
		return privileged
	case !c.Container.Verified:
		return unknown
	}
	contains, added := namespaces.add(namespace)
	if !contains {
		return other
	}
	if added {
		initNamespace(namespace)
	}
	return namespace
}

// initNamespace creates all series of a namespace, so that rate() and increase() include later
// events. They miss the first event, unless Prometheus scrapes the series before it.
func initNamespace(namespace string) {
	capturedTotal.WithLabelValues(namespace)
	for _, r := range truncatedReasons {
		truncatedTotal.WithLabelValues(namespace, string(r))
	}
	for _, r := range suppressedReasons {
		suppressedTotal.WithLabelValues(namespace, string(r))
	}
}

// countCrash increases crashesTotal and unidentifiedTotal.
func countCrash(c *publish.Crash) {
	if reason := c.Container.Unidentified; reason != "" {
		unidentifiedTotal.WithLabelValues(string(reason)).Inc()
	}
	signal := cmp.Or(c.SignalName(), unknown)
	if !c.Container.Verified {
		crashesTotal.WithLabelValues(namespaceLabel(c), namespaceLabel(c), signal).Inc()
	} else if !crashSeries.count(workloadLabels{c.Container.Namespace, c.CoreDump().Workload(), signal}) {
		crashesTotal.WithLabelValues(other, other, signal).Inc()
	}
}

// countGroup increases groupCrashesTotal.
func countGroup(c *publish.Crash) {
	if !c.Container.Verified {
		return
	}
	p := c.PodCrash()
	if !groupSeries.count(workloadLabels{c.Container.Namespace, p.Workload(), crashgroup.Name(p)}) {
		groupCrashesTotal.WithLabelValues(other, other, other).Inc()
	}
}
