// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	releases "example.io/coredump/test/released"
)

// The release was killed while an exit waited for kube-apiserver. The container and its log are
// gone, so only the spool knows the cause.
func TestWaitingExitOfReleaseIsRecorded(t *testing.T) {
	s, err := spool.Open(filepath.Join(releases.ExtractFile(t, "c900035f", "crashes.tar.gz"), "node", ".spool"))
	must(t, err)
	defer s.Close()
	synctest.Test(t, func(t *testing.T) {
		killed := time.Date(2026, 12, 30, 0, 27, 0, 0, time.UTC)
		time.Sleep(time.Until(killed))
		f := newFixture(t)
		f.spool = s
		f.identity.err = identity.ErrUnavailable
		f.identity.labels = map[string]string{}
		r := &fakeRuntime{completed: killed}
		r.role.Task = true
		f.recordExits(t, r, "")
		if got, want := f.watch(t, promised), []string{"exit code 1: missing setting"}; !slices.Equal(got, want) {
			t.Fatalf("the exits are %q, want %q", got, want)
		}
		c := f.reports[0]
		if got, want := c.Name(), "billing.app.20261230t002523z-f1273112b6"; got != want {
			t.Errorf("the crash has the name %q, want %q", got, want)
		}
		if want := "fatal: TAX_URL is not set\n"; !strings.HasSuffix(string(c.Log), want) {
			t.Errorf("the log is %q, want the last line %q", c.Log, want)
		}
		if left := f.waitingFiles(t); left != "" {
			t.Errorf("the spool still has the exit %s, want none", left)
		}
	})
}
