// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/test/required"
)

func TestKilledWorkersOfOptedOutPodLeaveNoMemory(t *testing.T) {
	f := &shared
	f.deploy(t, pipe)
	f.awaitReady(t)
	await(t, f.checkCorepipeKnowsHandlerPod)
	if modes, _ := nodeFile("/proc/sys/kernel/core_modes"); !strings.Contains(modes, "socket") {
		required.Missing(t, "only Linux 6.16 and later identify a killed process")
	}
	f.load(t, poolImage)
	ns := f.namespace(t, "killed-workers")
	before := f.metrics(t)
	pods := []*corev1.Pod{
		pool(ns, "reaped", "kill", "worker", "0"),
		pool(ns, "named", "kill", "coredump-test", "500"),
		pool(ns, "named-and-reaped", "kill", "coredump-test", "0"),
	}
	for _, pod := range pods {
		pod.Annotations = map[string]string{"coredump.example.io/capture": "disabled"}
		f.create(t, pipe, pod)
	}
	f.awaitCount(t, before, `coredump_nodehandler_suppressed_total{namespace="`+ns+`",reason="opted-out"}`, float64(6*len(pods)))
	f.awaitCount(t, before, `coredump_nodehandler_captured_total{namespace="_unknown"}`, 0)
}

// checkCorepipeKnowsHandlerPod returns an error unless the configuration of corepipe contains the
// pod of the node handler.
func (f *fixture) checkCorepipeKnowsHandlerPod(ctx context.Context) error {
	pod, err := f.handlerPod(ctx)
	if err != nil {
		return err
	}
	config, err := nodeFile("/opt/coredump/" + capture.ConfigFile)
	if want := fmt.Sprintf(`"podUID": %q`, pod.UID); err == nil && !strings.Contains(config, want) {
		return fmt.Errorf("the configuration of corepipe must contain %s:\n%s", want, config)
	}
	return err
}
