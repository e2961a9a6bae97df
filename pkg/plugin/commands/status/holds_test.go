// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestHoldsAndHiddenData(t *testing.T) {
	const (
		shop = `{"holdCount":1,"holds":["shop"],"hiddenNamespaces":2}`
		none = `{"holdCount":0,"hiddenNamespaces":0}`
	)
	runCases(t, map[string]func(*fixture){
		"both fail nothing": func(f *fixture) {
			f.addResult("last", time.Hour, `{"holdCount":2,"holds":["bank","shop"],"hiddenNamespaces":187,"new":1}`)
			f.expect(0, "holds in force: bank, shop$", "cannot see: 187$", "#dumps-are-missing-after-a-restore", "!unknown")
		},
		"the Job of a prune has not completed yet": func(f *fixture) {
			p := f.addPod(f.addJob("prune", 9*time.Second), "prune-x", "node-1")
			end := &corev1.ContainerStateTerminated{FinishedAt: ago(2 * time.Second)}
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "gc", State: corev1.ContainerState{Terminated: end}}}
			f.expect(0, "last succeeded 2 seconds ago", "!job/prune")
		},
		"more holds than names": func(f *fixture) {
			f.addResult("last", time.Hour, `{"holdCount":12,"holds":["bank","shop"]}`)
			f.expect(0, "holds in force: bank, shop, and 10 more$", "kubectl coredump admin list$")
		},
		"only the newest run counts": func(f *fixture) {
			f.addResult("last", time.Hour, none)
			f.addResult("older", 2*time.Hour, shop)
			f.expect(0, "!holds", "!cannot see", "!unknown")
		},
		"an earlier prune ends after a hold": func(f *fixture) {
			f.addResult("hold", 30*time.Minute, `{"holdCount":1,"holds":["shop"]}`)
			f.addResult("prune", time.Hour, `{"holdCount":0,"hiddenNamespaces":3}`).FinishedAt = ago(time.Minute)
			f.expect(0, "holds in force: shop$", "cannot see: 3$")
		},
		"the newest run has failed": func(f *fixture) {
			f.addResult("older", time.Hour, none)
			f.addResult("last", time.Minute, shop).ExitCode = 1
			f.expect(0, "holds in force: shop$")
		},
		"the newest runs know nothing": func(f *fixture) {
			f.addResult("older", time.Hour, shop)
			f.addResult("denied", 5*time.Minute, `{"message":"list: access denied"}`)
			f.addPod(f.addJob("running", time.Minute), "running-x", "node-1")
			f.expect(0, "holds in force: shop$", "cannot see: 2$")
		},
		"only a hold has run": func(f *fixture) {
			f.addResult("hold", time.Minute, `{"holdCount":1,"holds":["shop"]}`)
			f.expect(0, "holds in force: shop$", "hidden data is unknown")
		},
		"no pod is left": func(f *fixture) { f.expect(0, "holds are unknown, and so is hidden data") },
		"gc 0.13.0 has only a log": func(f *fixture) {
			f.addResult("last", time.Hour, "")
			f.addFailedJob(time.Hour, `I1121 04:10:00.0 1 summary.go:1] "Finished garbage collection" holds="shop"`)
			f.expect(0, "holds are unknown", "!in force")
		},
		"control characters": func(f *fixture) {
			f.addResult("last", time.Hour, `{"holdCount":1,"holds":["\u001b[2J\nshop"]}`)
			f.expect(0, "holds in force: .*shop$")
		},
	})
}
