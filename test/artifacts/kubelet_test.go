// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"os"
	"testing"

	"sigs.k8s.io/yaml"

	"example.io/coredump/test/required"
)

// The kubelet rejects shutdownGracePeriodByPodPriority unless both older periods are 0; see
// ValidateKubeletConfiguration in Kubernetes.
func TestShutdownExampleReplacesThePeriodsOfAPlatform(t *testing.T) {
	t.Parallel()
	example, err := os.ReadFile("examples/kubelet-shutdown.yaml")
	required.NoError(t, err)
	var config map[string]any
	required.NoError(t, yaml.Unmarshal(example, &config))
	for _, period := range []string{"shutdownGracePeriod", "shutdownGracePeriodCriticalPods"} {
		if got := config[period]; got != "0s" {
			t.Errorf("examples/kubelet-shutdown.yaml sets %s to %v, want 0s", period, got)
		}
	}
}
