// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashloop

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

var begin = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

func second(n int) time.Time { return begin.Add(time.Duration(n) * time.Second) }

// exit is a failure at a second after the start of its pod, and the seconds of its run.
type exit struct{ at, run int }

func records(exits ...exit) (all []v1alpha1.PodCrash) {
	for _, e := range exits {
		var c v1alpha1.PodCrash
		c.Labels = map[string]string{"pod-template-hash": "v2"}
		c.Spec.PodStartTime = &metav1.Time{Time: begin}
		c.Spec.Process.Time.Time = second(e.at)
		c.Spec.Process.Exit = &v1alpha1.ContainerExit{RunMilliseconds: int64(e.run) * 1000}
		c.Status.Group = "bug"
		all = append(all, c)
	}
	return all
}

func describe(o *Onset) string {
	if o == nil {
		return "unknown"
	}
	return fmt.Sprintf("at %v, loop %t, from start %t", o.Time.Sub(begin).Seconds(), o.IsLoop, o.FromStart)
}

func TestOnsetIsTheBeginningOfThePresentLoop(t *testing.T) {
	g := &v1alpha1.CrashGroup{Name: "bug"}
	for name, c := range map[string]struct {
		exits []exit
		want  string
	}{
		"bad version":      {[]exit{{2, 1}, {4, 1}, {15, 1}}, "at 2, loop true, from start true"},
		"slow bad version": {[]exit{{240, 240}, {480, 240}, {730, 240}, {990, 240}, {1270, 240}, {1600, 240}}, "at 240, loop true, from start true"},
		"large image":      {[]exit{{600, 1}, {602, 1}, {613, 1}}, "at 600, loop true, from start true"},
		"two exits":        {[]exit{{2, 1}, {4, 1}}, "at 2, loop false, from start true"},
		"early outage":     {[]exit{{90, 90}, {92, 1}, {103, 1}}, "at 90, loop true, from start false"},
		"first exception":  {[]exit{{90, 90}}, "at 90, loop false, from start false"},
		"client retries":   {[]exit{{90, 90}, {121, 30}, {162, 30}}, "at 90, loop true, from start false"},
		"long back-off":    {[]exit{{2, 1}, {4, 1}, {15, 1}, {400, 200}, {701, 1}, {1002, 1}}, "at 400, loop true, from start false"},
		"exit, outage":     {[]exit{{2, 1}, {600, 597}, {602, 1}, {613, 1}}, "at 600, loop true, from start false"},
		"loop, outage":     {[]exit{{2, 1}, {4, 1}, {15, 1}, {400, 360}, {441, 1}, {522, 1}}, "at 400, loop true, from start false"},
		"unknown runs":     {[]exit{{2, 0}, {600, 0}, {602, 0}, {613, 0}}, "at 600, loop true, from start false"},
		"no records":       {nil, "unknown"},
	} {
		now := second(2000)
		if got := describe(New(records(c.exits...), now.Add(-Horizon), nil, now).Onset(g, now)); got != c.want {
			t.Errorf("%s: the onset is %s, want %s", name, got, c.want)
		}
	}
}

func TestOnsetBeforeTheRecordsNeedsAGroupWithoutAPause(t *testing.T) {
	g := &v1alpha1.CrashGroup{Name: "bug"}
	g.Status.FirstTime.Time = second(2)
	g.Status.Versions = []v1alpha1.CrashVersion{{Revision: "v2", StartTime: &metav1.Time{Time: begin}, FirstTime: g.Status.FirstTime, Count: 90}}
	h := New(records(exit{20000, 1}, exit{20002, 1}, exit{20013, 1}), second(19900), nil, second(20100))
	for incidents, want := range map[int64]string{1: "at 2, loop true, from start true", 2: "unknown"} {
		g.Status.Incidents = incidents
		if got := describe(h.Onset(g, second(20100))); got != want {
			t.Errorf("with %d incidents, the onset is %s, want %s", incidents, got, want)
		}
	}
}
