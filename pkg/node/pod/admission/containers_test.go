// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"maps"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
)

func (p Pod) in(container string) Pod {
	p.Container = container
	return p
}

// The node allows 3 dumps of a workload, and 7 of a namespace.
func TestFirstCoreOfAContainerExceedsTheHourlyLimit(t *testing.T) {
	limit := func(n string) map[string]string { return map[string]string{KeyMaxPerHour: n} }
	for name, c := range map[string]struct {
		annotations, labels map[string]string
		others              int    // dumps of other workloads in the namespace
		crashes, want       string // a letter for each container; - stands for a snapshot or a file
	}{
		"noisy sidecar":                 {crashes: "sssssaas", want: "sssa"},
		"application that has a core":   {crashes: "asssa", want: "ass"},
		"many containers":               {crashes: "abcdefgh", want: "abcdef"},
		"limit of the pod":              {annotations: limit("1"), crashes: "sa", want: "s"},
		"limit of the namespace":        {labels: limit("2"), crashes: "sssa", want: "ss"},
		"own limit equal to the node's": {annotations: limit("3"), crashes: "sssa", want: "sss"},
		"own limit above the node's":    {annotations: limit("4"), crashes: "ssssab", want: "sssa"},
		"own limit far above":           {annotations: limit("99"), crashes: "abcdefgh", want: "abcdef"},
		"full namespace":                {others: 4, crashes: "sssa", want: "sss"},
		"snapshots and files":           {crashes: "----a", want: "---a"},
	} {
		a := New(config)
		for i := range c.others {
			a.Admit(Pod{Namespace: web.Namespace, Name: strings.Repeat("p", i)}).Done(kept)
		}
		pod := web
		pod.Annotations, pod.NamespaceLabels = c.annotations, c.labels
		got := ""
		for container := range strings.SplitSeq(c.crashes, "") {
			d := a.Admit(pod.in(strings.Trim(container, "-")))
			if d.Action == capture.Keep {
				got += container
			}
			d.Done(kept)
		}
		if got != c.want {
			t.Errorf("%s: of the crashes %s, %s get a core; want %s", name, c.crashes, got, c.want)
		}
	}
}

func TestSimultaneousCrashesOfAContainerHaveOneFirstCore(t *testing.T) {
	a := New(config)
	for range 3 {
		a.Admit(web.in("side")).Done(kept)
	}
	wantKeep(t, a.Admit(web.in("app")))
	wantDrop(t, a.Admit(web.in("app")), spool.ReasonRateLimit)
}

func TestCaptureWithoutACoreIsNotTheFirstOfItsContainer(t *testing.T) {
	for name, end := range map[string]func(*Admitter, *Decision){
		"suppressed": func(_ *Admitter, d *Decision) { d.Done(suppressed(spool.ReasonNoSpace)) },
		"canceled":   func(_ *Admitter, d *Decision) { d.Cancel() },
		"repeat":     func(_ *Admitter, d *Decision) { d.Traced("abort"); d.Done(suppressed(spool.ReasonRepeated)) },
		"late repeat": func(a *Admitter, d *Decision) {
			d.Done(kept)
			a.Repeated(d.Workload, "app", "abort")
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := New(config)
			for _, location := range []string{"abort", "abort", "other"} {
				d := a.Admit(web.in("side"))
				d.Traced(location)
				d.Done(kept)
			}
			end(a, a.Admit(web.in("app")))
			wantKeep(t, a.Admit(web.in("app")))
		})
	}
}

func TestCoresOfContainersAreSaved(t *testing.T) {
	a, again := New(config), New(config)
	a.Admit(web.in("side")).Done(kept)
	a.Count(web.in("app"), kept)
	file := newSpool(t).State(spool.DumpCounts)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	a.Persist(ended, file, hour, func(err error) { t.Errorf("persist the counters: %v", err) })
	must(t, again.Load(file))
	if got, want := again.workloads[web.Workload()].Containers, map[string]int{"side": 1, "app": 1}; !maps.Equal(got, want) {
		t.Errorf("after a restart, the containers have the cores %v, want %v", got, want)
	}
}
