// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"slices"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
)

func TestOriginIsInTheStackThatTheTitleNames(t *testing.T) {
	stack := func(id int64, state string, role v1alpha1.HangRole, list string) v1alpha1.ThreadStack {
		return v1alpha1.ThreadStack{ThreadIDs: []int64{id}, State: state, HangRole: role, Frames: frames.Convert(calls(list))}
	}
	const wait = "futex_wait||/lib/libc.so.6 "
	threads := []v1alpha1.ThreadStack{
		stack(8, "", v1alpha1.HangDeadlocked, wait+"audit|a.c|/app"),
		stack(9, "", v1alpha1.HangDeadlocked, wait+"transfer|a.c|/app"),
		stack(1, "chan send", v1alpha1.HangBlocked, "runtime.gopark|proc.go main.send|a.go"),
	}
	idle := frames.Convert(calls(wait + "serve|a.c|/app"))
	for _, c := range []struct {
		summary           v1alpha1.CrashSummary
		thread, goroutine int64
		function          string
	}{
		{v1alpha1.CrashSummary{Text: cause.Snapshot, Frames: idle}, 7, 0, "serve"},
		{v1alpha1.CrashSummary{Text: cause.Snapshot, Frames: idle, HangTitle: "Deadlock in transfer (a.c:2)"}, 9, 0, "transfer"},
		{v1alpha1.CrashSummary{Text: cause.Snapshot, Frames: idle, HangTitle: "Blocked in main.send (a.go:2)"}, 7, 1, "main.send"},
		{v1alpha1.CrashSummary{Text: "abort", Frames: idle, HangTitle: "Deadlock in transfer (a.c:2)"}, 7, 0, "serve"},
		{v1alpha1.CrashSummary{Text: "abort", Frames: frames.Convert(calls("runtime.checkdead|proc.go"))}, 7, 1, "main.send"},
	} {
		c.summary.TID = 7
		c.summary.Stacks = threads
		got := crash.OriginOf(&c.summary)
		if got.Thread != c.thread || got.Goroutine != c.goroutine || len(got.Frames) == 0 || got.Frames[0].Function != c.function {
			t.Errorf("%s, %q: OriginOf = %+v, want %s in thread %d and goroutine %d",
				c.summary.Text, c.summary.HangTitle, got, c.function, c.thread, c.goroutine)
		}
	}
}

func TestOriginOfAStrippedProgramIsTheThreadOfItsHang(t *testing.T) {
	at := func(address string) []v1alpha1.CrashFrame {
		return []v1alpha1.CrashFrame{{Module: "/app", Address: address, Offset: address}}
	}
	for role, want := range map[v1alpha1.HangRole]crash.Origin{
		v1alpha1.HangBusy: {Thread: 9, Frames: at("0x90")},
		"":                {Thread: 7, Frames: at("0x70")},
	} {
		s := &v1alpha1.CrashSummary{Text: cause.Snapshot, HangTitle: "Running", TID: 7, Frames: at("0x70"), Stacks: []v1alpha1.ThreadStack{
			{ThreadIDs: []int64{8}, Frames: at("0x80")},
			{ThreadIDs: []int64{9}, Frames: at("0x90"), HangRole: role},
		}}
		if got := crash.OriginOf(s); got.Thread != want.Thread || !slices.Equal(got.Frames, want.Frames) {
			t.Errorf("with the role %q, OriginOf = %+v, want %+v", role, got, want)
		}
	}
}
