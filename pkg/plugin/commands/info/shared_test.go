// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestInfoSaysThatOnlyPrivateMemoryIsExact(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	d.Spec.Process.Snapshot = true
	d.Status.Snapshot = &v1alpha1.SnapshotStatus{OnlyPrivateExact: true}
	c.Expect(0, []string{"only its private memory is from one moment", " only private memory\n"}, "info", "--all", "checkout")
	if out := c.Out.String(); strings.Contains(out, "--exact") {
		t.Errorf("info must not recommend --exact, which does not stop other processes:\n%s", out)
	}
}
