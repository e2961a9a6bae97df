// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestOnlyAHookWithExecStartsAProcess(t *testing.T) {
	exec := &corev1.LifecycleHandler{Exec: &corev1.ExecAction{}}
	for hooks, want := range map[*corev1.Lifecycle]ExecUse{
		nil: ExecUsers,
		{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{}}}:       ExecUsers,
		{PostStart: &corev1.LifecycleHandler{HTTPGet: &corev1.HTTPGetAction{}}}: ExecUsers,
		{StopSignal: new(corev1.SIGQUIT)}:                                       ExecUsers,
		{PreStop: exec}:                                                         ExecKubelet,
		{PostStart: exec}:                                                       ExecKubelet,
	} {
		if got := execUse(&corev1.Pod{}, &corev1.Container{Lifecycle: hooks}, false); got != want {
			t.Errorf("execUse with the hooks %v = %q, want %q", hooks, got, want)
		}
	}
}
