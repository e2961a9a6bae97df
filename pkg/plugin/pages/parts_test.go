// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestListsDoNotPromiseAnOverdueDump(t *testing.T) {
	c := &v1alpha1.PodCrash{}
	c.Spec.Process.Time.Time = now
	c.Status.Core.State = v1alpha1.CorePending
	for age, want := range map[time.Duration]string{59 * time.Minute: "dump follows", 61 * time.Minute: "dump overdue"} {
		if got := (View{Now: now.Add(age)}).stored(c); got != want {
			t.Errorf("after %v, a list says %q of a pending dump, want %q", age, got, want)
		}
	}
}
