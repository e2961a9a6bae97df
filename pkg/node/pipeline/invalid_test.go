// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"testing"
	"testing/synctest"

	"example.io/coredump/pkg/node/pod/admission"
)

func TestInvalidSettingsAreReportedOnceForCrashesWithoutACore(t *testing.T) {
	for _, key := range []string{admission.KeyCapture, admission.KeyMaxSize, admission.KeyHelpers} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.identity.result.Annotations = map[string]string{key: "not valid"}
			r := &fakeRuntime{}
			f.recordExits(t, r, "KeyError")
			r.end("shop", "app", 1, "Error")
			r.end("shop", "app", 1, "Error")
			if f.watch(t, promised); len(f.invalid) != 1 || f.invalid[0].Key != key {
				t.Errorf("reported %+v, want %s once", f.invalid, key)
			}
		})
	}
}
