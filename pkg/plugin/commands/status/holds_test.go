// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"testing"
	"time"
)

func TestHoldsAndHiddenData(t *testing.T) {
	const summary = `I1121 04:10:00.0 1 summary.go:1] "[coredump] Finished garbage collection" exitCode=0 `
	succeed := func(f *fixture, name string, age time.Duration, lines ...string) {
		job := f.addJob(name, age)
		job.Status.CompletionTime = new(ago(age))
		f.exit(f.addPod(job, name+"-x", "node-1"), 0, lines...)
	}
	runCases(t, map[string]func(*fixture){
		"both fail nothing": func(f *fixture) {
			succeed(f, "last", time.Hour, summary+`namespacesWithHiddenData=187 holds="bank,shop"`)
			f.expect(0, "holds in force: bank, shop$", "cannot see: 187$", "#dumps-are-missing-after-a-restore")
		},
		"JSON": func(f *fixture) {
			succeed(f, "last", time.Hour, `{"msg":"Finished","namespacesWithHiddenData":2,"holds":"shop"}`)
			f.expect(0, "holds in force: shop$", "cannot see: 2$")
		},
		"only the newest run counts": func(f *fixture) {
			succeed(f, "older", 2*time.Hour, summary+`namespacesWithHiddenData=1 holds="shop"`)
			succeed(f, "last", time.Hour, `earlier line holds="bank"`, summary+`namespacesWithHiddenData=0 holds=""`)
			f.expect(0, "!holds", "!cannot see")
		},
		"the newest run has failed": func(f *fixture) {
			succeed(f, "older", time.Hour, summary+`holds="shop"`)
			f.addFailedJob(5*time.Minute, summary+`holds="bank,shop"`)
			f.expect(1, "holds in force: bank, shop$")
		},
		"no Job is left": func(f *fixture) {
			f.cronJob.Spec.Suspend = new(true)
			f.expect(0, "holds are unknown")
		},
		"the newest runs know nothing": func(f *fixture) {
			succeed(f, "older", time.Hour, summary+`holds="shop"`)
			f.addFailedJob(5*time.Minute, `"[coredump] Failed to finish garbage collection" err="list: access denied"`)
			f.addPod(f.addJob("running", time.Minute), "running-x", "node-1")
			f.expect(0, "holds in force: shop$")
		},
	})
}
