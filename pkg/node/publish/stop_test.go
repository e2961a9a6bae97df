// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
)

func TestOnlySIGQUITOrTheStopSignalOfATerminatingPodIsAStop(t *testing.T) {
	const quit, abort = 3, 6
	for name, tc := range map[string]struct {
		stopSignal  string
		terminating bool
		info        corefile.CrashInfo
		want        bool
	}{
		"scale-down":               {"SIGQUIT", true, corefile.CrashInfo{Signal: quit, Foreign: true}, true},
		"raised again":             {"SIGQUIT", true, corefile.CrashInfo{Signal: quit}, true},
		"STOPSIGNAL SIGABRT":       {"SIGABRT", true, corefile.CrashInfo{Signal: abort, Foreign: true}, true},
		"abort during that stop":   {"SIGABRT", true, corefile.CrashInfo{Signal: abort}, false},
		"kill in a running pod":    {"SIGQUIT", false, corefile.CrashInfo{Signal: quit, Foreign: true}, false},
		"watchdog during the stop": {"SIGQUIT", true, corefile.CrashInfo{Signal: abort, Foreign: true}, false},
		"sent by a supervisor":     {"SIGTERM", true, corefile.CrashInfo{Signal: quit, Foreign: true}, true},
		"unknown stop signal":      {"", true, corefile.CrashInfo{Signal: quit, Foreign: true}, true},
		"both signals unknown":     {"", true, corefile.CrashInfo{Foreign: true}, false},
	} {
		c := Crash{
			Meta: &spool.Meta{}, Trace: &stacktrace.Report{Crash: tc.info},
			Container: identity.Container{StopSignal: tc.stopSignal, Terminating: tc.terminating},
		}
		if p := c.CoreDump().Spec.Process; p.Stopped != tc.want || p.HasGroup() == tc.want {
			t.Errorf("%s: stopped is %t, want %t", name, p.Stopped, tc.want)
		}
	}
}

func TestOnlyACrashInADeletedPodSaysThatThePodWasStopping(t *testing.T) {
	for name, test := range map[string]struct {
		meta           spool.Meta
		deleting, want bool
	}{
		"deletion":    {spool.Meta{Signal: 11}, true, true},
		"new image":   {spool.Meta{Signal: 11}, false, false},
		"stop signal": {spool.Meta{Signal: 3}, true, false},
		"snapshot":    {spool.Meta{Snapshot: true}, true, false},
	} {
		c := Crash{Meta: &test.meta, Container: identity.Container{StopSignal: "SIGQUIT", Terminating: true, PodDeleting: test.deleting}}
		if p := c.PodCrash().Spec.Process; p.PodStopping != test.want || p.DuringStop() {
			t.Errorf("%s: podStopping is %t and duringStop %t, want %t and false", name, p.PodStopping, p.DuringStop(), test.want)
		}
	}
}

func TestOnlyProcessesOfUsersAreManual(t *testing.T) {
	for _, test := range []struct {
		use               identity.ExecUse
		entered, terminal bool
		want              bool
	}{
		{identity.ExecUsers, false, false, false},
		{identity.ExecUsers, true, false, true},
		{identity.ExecKubelet, true, false, false},
		{identity.ExecKubelet, true, true, true},
		{identity.ExecDebug, false, false, true},
		{"", true, true, false},
	} {
		c := &Crash{Meta: &spool.Meta{Signal: 11, Entered: test.entered, Terminal: test.terminal}}
		c.Container.Exec = test.use
		if p := c.PodCrash().Spec.Process; p.Manual != test.want || p.HasGroup() == test.want {
			t.Errorf("%+v: the process is manual: %t, and has a group: %t", test, p.Manual, p.HasGroup())
		}
	}
}
