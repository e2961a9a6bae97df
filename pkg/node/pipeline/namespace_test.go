// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"strings"
	"testing"
	"testing/synctest"

	"example.io/coredump/pkg/crash/optout"
)

func TestExitOfAnAnnotatedPodIsRecordedOnlyIfItsNamespaceAllowsIt(t *testing.T) {
	for label, allowed := range map[string]bool{optout.Disabled: false, optout.AnnotatedPods: true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.identity.result.NamespaceLabels = map[string]string{optout.Key: label}
			f.identity.result.Annotations = enabled
			r := &fakeRuntime{}
			f.recordExits(t, r, "KeyError")
			r.end("shop", "app", 1, "Error")
			f.watch(t, promised)
			advised := len(f.invalid) == 1 && strings.Contains(f.invalid[0].Problem, optout.AnnotatedPods)
			if recorded := len(f.recorded) > 0; recorded != allowed || advised == allowed {
				t.Errorf("capture=%s: the records are %v and the problems %v, want either a record (%t) or the advice",
					label, f.recorded, f.invalid, allowed)
			}
		})
	}
}
