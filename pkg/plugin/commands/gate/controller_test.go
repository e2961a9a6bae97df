// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// The kinds of workloads.
const (
	deployment  = "Deployment"
	statefulSet = "StatefulSet"
	daemonSet   = "DaemonSet"
	argo        = "Rollout"
)

// controller is a model of the controllers of Kubernetes 1.37 and of Argo Rollouts 1.8.
type controller struct {
	kind     string
	replicas int
	limit    int // revisionHistoryLimit
	// With manual, the owners update the first pod, and later the others.
	manual bool

	now, created time.Time
	slow         time.Duration // the error of the clocks of the nodes
	progressed   time.Time     // lastUpdateTime of the condition Progressing
	// target is the version in the template, and stable the last one that all pods had.
	target, stable string
	revisions      []*revision // by creation
	pods           []*pod
	podCount       int // including deleted pods
}

// revision is a ReplicaSet or ControllerRevision.
type revision struct {
	version          string
	created, changed time.Time
	stopped          time.Time // the last removal of its pods by a rollout
	numbers          []int     // of its rollouts
	desired          string    // the annotation desired-replicas
}

func (r *revision) number() int { return r.numbers[len(r.numbers)-1] }

type pod struct {
	name, version string
	started       time.Time
	crashed       time.Time // the last time at which a crash ended its container
	exitCode      int       // of that end; 0 means 139
	looping       bool
	failures      int
	status        object // replaces the status that the other fields describe
	spec          object
}

// apply changes the template. A version that the cluster still knows gets a new number.
func (c *controller) apply(version string) {
	c.progressed = c.now
	if version == c.target { // Argo retries an aborted rollout
		return
	}
	c.target = version
	number := 1
	for _, r := range c.revisions {
		number = max(number, r.number()+1)
	}
	i := slices.IndexFunc(c.revisions, func(r *revision) bool { return r.version == version })
	if i < 0 {
		i = len(c.revisions)
		c.revisions = append(c.revisions, &revision{version: version, created: c.now})
	}
	c.revisions[i].numbers = append(c.revisions[i].numbers, number)
	c.revisions[i].changed = c.now
}

// begin starts the first pod of the target, instead of those of an incomplete rollout.
func (c *controller) begin() {
	c.abort()
	if c.target == c.stable {
		return
	}
	if len(c.pods) == c.replicas && !c.hasReplicaSets() { // they have no surge
		c.pods = c.pods[1:]
	}
	c.pods = append(c.pods, c.newPod(c.target))
}

// abort removes the pods of an incomplete rollout.
func (c *controller) abort() {
	for _, r := range c.revisions {
		if r.version != c.stable && c.podsOf(r.version) > 0 {
			r.stopped = c.now
		}
	}
	c.pods = slices.DeleteFunc(c.pods, func(p *pod) bool { return p.version != c.stable })
	c.progressed = c.now
}

// complete replaces all other pods, and deletes the revisions beyond the limit.
func (c *controller) complete() {
	c.stable = c.target
	c.abort()
	for len(c.pods) < c.replicas {
		c.pods = append(c.pods, c.newPod(c.target))
	}
	old := slices.DeleteFunc(slices.Clone(c.revisions), func(r *revision) bool { return r.version == c.target })
	if c.kind != argo { // which deletes by creation time
		slices.SortFunc(old, func(a, b *revision) int { return cmp.Compare(a.number(), b.number()) })
	}
	old = old[:max(0, len(old)-c.limit)]
	c.revisions = slices.DeleteFunc(c.revisions, func(r *revision) bool { return slices.Contains(old, r) })
}

func (c *controller) newPod(version string) *pod {
	c.podCount++
	return &pod{name: fmt.Sprintf("web-%s-%d", version, c.podCount), version: version, started: c.now}
}

func (c *controller) hasReplicaSets() bool { return c.kind == deployment || c.kind == argo }

func (c *controller) podsOf(version string) (n int) {
	for _, p := range c.pods {
		if p.version == version {
			n++
		}
	}
	return n
}
