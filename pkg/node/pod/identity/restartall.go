// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"
)

// ruleInterval is the pause between two searches for pods with the action RestartAllContainers.
const ruleInterval = time.Second

// exitCodes is a set of the exit codes from 0 to 255, with one bit for each.
type exitCodes [4]uint64

func (s exitCodes) has(code int32) bool {
	return code >= 0 && code < 256 && s[code/64]>>(code%64)&1 == 1
}

// restartAllCodes returns the exit codes for which the first matching rule has the action
// RestartAllContainers.
func restartAllCodes(rules []corev1.ContainerRestartRule) (s exitCodes) {
	for code := range int32(256) {
		i := slices.IndexFunc(rules, func(r corev1.ContainerRestartRule) bool {
			on := r.ExitCodes
			return on != nil && slices.Contains(on.Values, code) == (on.Operator == corev1.ContainerRestartRuleOnExitCodesOpIn)
		})
		if i >= 0 && rules[i].Action == corev1.ContainerRestartRuleActionRestartAllContainers {
			s[code/64] |= 1 << (code % 64)
		}
	}
	return s
}

// canRestartAll reports whether a pod exists and has the action RestartAllContainers.
func canRestartAll(p *pod) bool {
	return p != nil && p.Deleted.IsZero() && slices.ContainsFunc(p.Containers, func(c container) bool { return c.RestartAll != exitCodes{} })
}

// RestartsAll reports whether the kubelet restarts all containers of a pod after a run has ended
// with an exit code.
func (l Lifecycle) RestartsAll(r Run, code int32) bool {
	_, c := l.find(r)
	return c != nil && c.RestartAll.has(code)
}

// KeepRemoved lets Runs and Status also return the runs that the action RestartAllContainers has
// removed, until ctx ends. The kubelet does that within a second, but keeps their logs.
//
// KeepRemoved receives the events of the runtime only while the node has a pod with that action,
// because containerd waits for each receiver. It keeps recent events until there is one.
func (l Lifecycle) KeepRemoved(ctx context.Context) {
	if l.Kubernetes == nil {
		return
	}
	wanted := func(r Run) bool {
		p, _ := l.find(r)
		return canRestartAll(p)
	}
	needed := func() bool {
		l.ended.retain(wanted)
		return slices.ContainsFunc(l.Kubernetes.cache.list(), canRestartAll)
	}
	logged := ""
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := l.receiveEnds(ctx, needed, wanted); err != nil && err.Error() != logged {
			logged = err.Error()
			klog.FromContext(ctx).Info("Failed to receive container events; exits that restart all containers of a pod may have no record", "err", err)
		}
	}, ruleInterval)
}
