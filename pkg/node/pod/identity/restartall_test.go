// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

var restartRules = []corev1.ContainerRestartRule{
	{Action: "Restart", ExitCodes: &corev1.ContainerRestartRuleOnExitCodes{Operator: "In", Values: []int32{88}}},
	{Action: "RestartAllContainers", ExitCodes: &corev1.ContainerRestartRuleOnExitCodes{Operator: "NotIn", Values: []int32{0}}},
}

func TestFirstMatchingRestartRuleApplies(t *testing.T) {
	for code, want := range map[int32]bool{-1: false, 0: false, 1: true, 88: false, 255: true, 256: false} {
		if got := restartAllCodes(restartRules).has(code); got != want {
			t.Errorf("exit code %d restarts all containers: %t, want %t", code, got, want)
		}
	}
}
