// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"example.io/coredump/test/required"
)

func podWithSpec(t *testing.T, spec string) *corev1.Pod {
	t.Helper()
	pod := &corev1.Pod{}
	required.NoError(t, yaml.Unmarshal([]byte("{"+spec+"}"), &pod.Spec))
	return pod
}

func TestAdviceUsesTheMemoryLimitOfThePod(t *testing.T) {
	pod := podWithSpec(t, `resources: {limits: {memory: 64Mi}}, volumes: [{name: v, emptyDir: {sizeLimit: 1Gi}}],
  containers: [{name: app, args: [--max-old-space-size=16], volumeMounts: [{name: v, mountPath: /tmp}]}]`)
	s := newSetup(pod, "app", nil)
	if got := snapshotWarning(s); !strings.Contains(got, "raise the memory limit to 576Mi") {
		t.Errorf("the warning is %q, want a higher limit", got)
	}
	if !s.hasRoom("/tmp") {
		t.Error("an emptyDir of 1Gi is too small for the dump of a pod with 64Mi, want it to suffice")
	}
}
