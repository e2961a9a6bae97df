// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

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

// RestartsAll reports whether the kubelet restarts all containers of a pod after a run has ended
// with an exit code.
func (l Lifecycle) RestartsAll(r Run, code int32) bool {
	_, c := l.find(r)
	return c != nil && c.RestartAll.has(code)
}
