// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage/contextarchive"
)

func TestLogOfAChildIsReadAgain(t *testing.T) {
	for name, test := range map[string]struct {
		pid      int64
		snapshot bool
		// upload is the time from the crash to the upload.
		upload, wantDelay time.Duration
		want              string
	}{
		"child":       {7, false, parentDelay, parentDelay, "first, then after 2s"},
		"late upload": {7, false, time.Hour, parentDelay, "first, then after 2s"},
		"shutdown":    {7, false, 0, parentDelay, "first, then after 0s"},
		"PID 1":       {1, false, time.Hour, 0, "first"},
		"snapshot":    {7, true, time.Hour, 0, "first"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, func(o *testOptions) {
				o.extendLog = func(_ cgroup.ID, _ identity.Container, saved []byte, _, end time.Time) []byte {
					return slices.Concat(saved, []byte(", then after "+time.Since(end).String()))
				}
			})
			m := newMeta()
			m.PID = test.pid
			m.Snapshot = test.snapshot
			m.CrashTime = time.Now().UnixNano()
			entry := f.entryOf(t, m, spool.Outcome{Answered: true})
			must(t, f.withEntry(entry, func(e *spool.Entry) error {
				return e.WriteFile(spool.ContextDir+"/"+contextarchive.LogFile, []byte("first"))
			}))
			f.scanOnce(t)
			if !slices.Contains(f.recorded, entry) || time.Now().UnixNano() != m.CrashTime {
				t.Errorf("%s: the scan has recorded %q, want the crash without a wait", name, f.recorded)
			}
			if delay := max(time.Until(f.dump(entry).Due()), 0); delay != test.wantDelay {
				t.Errorf("%s: the upload is due in %v, want %v", name, delay, test.wantDelay)
			}
			<-time.After(test.upload)
			o, err := f.offered[0].Open()
			must(t, err)
			defer o.File.Close()
			files, err := o.Context(t.Context())
			if got := string(contextarchive.Find(files, contextarchive.LogFile)); err != nil || got != test.want {
				t.Errorf("%s: the uploaded log is %q, %v; want %q", name, got, err, test.want)
			}
		})
	}
}
