// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/pod/identity"
)

// waitingFiles returns the content of the files of the exits that wait.
func (f *fixture) waitingFiles(t *testing.T) (all string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(f.spool.Path(), "exits", "*"))
	must(t, err)
	for _, name := range names {
		data, err := os.ReadFile(name)
		must(t, err)
		all += string(data)
	}
	return all
}

func TestWaitingExitSurvivesARestartAndTheRemovalOfItsContainer(t *testing.T) {
	const line, want = "FATAL: DATABASE_URL is not set", "exit code 1: missing setting"
	for _, logs := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			r := &fakeRuntime{log: line, stopped: time.Now(), completed: time.Now().Add(50 * time.Minute)}
			f.recordExits(t, r, "")
			f.opts.Exits.KeepsText = logs
			r.end("shop", "app", 1, "Error")
			f.watch(t, promised)
			if saved := f.waitingFiles(t); saved == "" || strings.Contains(saved, "DATABASE_URL") != logs {
				t.Errorf("with stored logs %t, the disk has %q; want the exit, and its line only with stored logs", logs, saved)
			}
			r.runs = nil
			r.log = ""
			f.identity.err = identity.ErrUnavailable
			for range 2 {
				f.recordExits(t, r, "")
				if got := f.watch(t, time.Hour); !slices.Equal(got, []string{want}) {
					t.Fatalf("the exits are %q, want only %q", got, want)
				}
			}
			if log := string(f.reports[0].Log); strings.Contains(log, line) != logs || f.waitingFiles(t) != "" {
				t.Errorf("with stored logs %t, the log is %q and the disk has %q; want no file", logs, log, f.waitingFiles(t))
			}
		})
	}
}

func TestWaitingExitIsRemovedAfterAnOptOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.identity.result.Unconfirmed = true
		r := &fakeRuntime{log: "hunter2"}
		f.recordExits(t, r, "KeyError")
		r.end("shop", "app", 1, "Error")
		if got := f.watch(t, time.Minute); got != nil || f.waitingFiles(t) == "" {
			t.Errorf("without kube-apiserver, the exits are %q, want one only on the disk", got)
		}
		f.identity.labels = map[string]string{"coredump.example.io/capture": "disabled"}
		f.recordExits(t, r, "KeyError")
		if got := f.watch(t, time.Minute); got != nil || f.waitingFiles(t) != "" {
			t.Errorf("after the opt-out, the exits are %q and the disk has %q, want nothing", got, f.waitingFiles(t))
		}
		if want := []podexit.Why{podexit.OptedOut}; !slices.Equal(f.unrecorded, want) {
			t.Errorf("the ends without a record are %q, want %q", f.unrecorded, want)
		}
	})
}

func TestLogIsReadWhileThePodCannotBeIdentified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.identity.result.Restarts = true
		f.identity.err = identity.ErrUnavailable
		r := &fakeRuntime{log: "FATAL: DATABASE_URL is not set"}
		f.recordExits(t, r, "")
		r.end("shop", "app", 1, "Error")
		f.watch(t, time.Second)
		r.log = ""
		f.identity.err = nil
		if got, want := f.watch(t, promised), "exit code 1: missing setting"; !slices.Equal(got, []string{want}) {
			t.Errorf("the exits are %q, want %q", got, want)
		}
	})
}

func TestLogOfAnOptedOutPodIsNotSavedDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newOutage(t)
		f.identity.result.NamespaceLabels = disabled
		r := &fakeRuntime{log: "FATAL: wrong password hunter2"}
		f.recordExits(t, r, "")
		f.opts.Exits.KeepsText = true
		r.end("shop", "app", 1, "Error")
		f.watch(t, time.Minute)
		if saved := f.waitingFiles(t); strings.Contains(saved, "hunter2") {
			t.Errorf("the disk has %q, want nothing of the log", saved)
		}
	})
}
