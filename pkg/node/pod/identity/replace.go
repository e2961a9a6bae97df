// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash/podexit"
)

// definition contains settings of a container. If they change, the kubelet stops its run and
// starts another one; see computePodActions in k8s.io/kubernetes/pkg/kubelet/kuberuntime. An empty
// field is unknown.
type definition struct {
	Image string `json:"image,omitempty"`
	// Resources describes the resources with the resize policy RestartContainer.
	Resources string `json:"resources,omitempty"`
}

// definitionOf returns the definition that the kubelet applies to a container or a sidecar.
func definitionOf(p *corev1.Pod, c *corev1.Container) definition {
	d := definition{Image: c.Image}
	for _, condition := range p.Status.Conditions {
		if condition.Type == corev1.PodResizePending && condition.Status == corev1.ConditionTrue {
			return d // the kubelet has not accepted the resources in the spec
		}
	}
	for _, policy := range c.ResizePolicy {
		if policy.RestartPolicy != corev1.RestartContainer {
			continue
		}
		request := c.Resources.Requests[policy.ResourceName]
		limit := podexit.Limit(p, c, policy.ResourceName)
		d.Resources += fmt.Sprintf("%s=%d/%d;", policy.ResourceName, request.MilliValue(), limit.MilliValue())
	}
	return d
}

// differs reports whether two definitions are known to differ.
func (d definition) differs(other definition) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(d.Image, other.Image) || differ(d.Resources, other.Resources)
}

// follow adds what only the previous version of the pod shows. It needs no clock, because
// kube-apiserver orders the changes of the spec and the status.
func (p *pod) follow(previous *pod) {
	p.Principal = cmp.Or(previous.Principal, p.principalAfter(previous))
	// kube-apiserver can move that time when it shortens the grace period.
	p.TerminatingSince = cmp.Or(previous.TerminatingSince, p.TerminatingSince)
	p.Containers = slices.Clone(p.Containers) // p can be a shallow copy of previous
	for i := range p.Containers {
		c := &p.Containers[i]
		old := previous.container(c.Name)
		if old == nil {
			continue
		}
		c.Replaced = old.Replaced
		c.Undisturbed = cmp.Or(c.Undisturbed, old.Undisturbed)
		c.followInstances(old)
		id := old.runningID()
		if id == "" || old.Applied == (definition{}) {
			continue
		}
		if id == c.runningID() {
			c.Applied = old.Applied
		}
		if old.Applied.differs(c.Wanted) {
			c.Replaced = id
		} else if c.Replaced == id { // the change was reverted or refused
			c.Replaced = ""
		}
	}
}

// followInstances keeps the facts about runs that a later status no longer shows.
func (c *container) followInstances(previous *container) {
	c.Instances = slices.Clone(c.Instances)
	for i := range c.Instances {
		run := &c.Instances[i]
		if old := previous.instance(withoutScheme(run.ID)); old != nil {
			run.Unready = run.Unready || old.Unready && !run.Ran
			run.Ran = run.Ran || old.Ran
			run.WasReady = run.WasReady || old.WasReady
			run.hookError = cmp.Or(run.hookError, old.hookError)
		}
	}
}

// principalAfter returns the container that stands for a pod if it has just been stopped, or else
// "". That is the one that the kubelet blames, or the first one that was running.
func (p *pod) principalAfter(previous *pod) string {
	if !p.Halted && !p.Terminating && !p.Succeeded {
		return ""
	}
	for _, fits := range []func(container) bool{
		func(c container) bool { return strings.HasPrefix(p.failureMessage, "Container "+c.Name+" ") },
		func(c container) bool { return c.Running && !c.Role.Helper },
		func(c container) bool { return !c.Role.Init && !c.Role.Helper },
	} {
		if i := slices.IndexFunc(previous.Containers, fits); i >= 0 {
			return previous.Containers[i].Name
		}
	}
	return ""
}

// runningID returns the ID of the running instance without its scheme, or "".
func (c container) runningID() string {
	if !c.Running || len(c.Instances) == 0 {
		return ""
	}
	return withoutScheme(c.Instances[0].ID)
}
