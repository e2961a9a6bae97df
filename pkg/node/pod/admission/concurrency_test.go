// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"fmt"
	"sync"
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
)

func TestConcurrencyLimitAppliesToTheNode(t *testing.T) {
	const namespaces, crashes = 4, 5
	a := New(config)
	decisions := make([]*Decision, namespaces*crashes)
	var all sync.WaitGroup
	for i := range decisions {
		s := Pod{Namespace: fmt.Sprint("n", i%namespaces), Name: fmt.Sprint(i), UID: fmt.Sprint(i)}
		all.Go(func() { decisions[i] = a.Admit(s) })
	}
	all.Wait() // no capture has ended yet
	var admitted []*Decision
	for _, d := range decisions {
		if d.Action == capture.Keep {
			admitted = append(admitted, d)
			continue
		}
		wantDrop(t, d, spool.ReasonConcurrency)
		d.Done(spool.Outcome{}) // no effect, because the dump was dropped
	}
	if len(admitted) != config.MaxConcurrent || a.Active() != len(admitted) {
		t.Fatalf("%d dumps are captured, %d are active, want %d", len(admitted), a.Active(), config.MaxConcurrent)
	}
	wantDrop(t, a.Admit(Pod{Namespace: "late"}), spool.ReasonConcurrency)
	admitted[0].Done(kept)
	wantKeep(t, a.Admit(Pod{Namespace: "late"}))
}

func TestCountersAreExactWithConcurrentCrashes(t *testing.T) {
	c := config
	c.MaxPerHour = 100
	c.MaxPerNamespace = 0
	c.MaxPerLocation = 0
	a := New(c)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 200 {
				a.Admit(web).Done(kept)
			}
		})
	}
	wg.Wait()
	if got := a.Counts(web); got.Kept != 100 || got.Suppressed != 1500 || a.Active() != 0 {
		t.Errorf("counters: %+v, %d active captures", got, a.Active())
	}
}

func TestP6_NamespaceUsesAtMostHalfOfTheConcurrencyLimit(t *testing.T) {
	a := New(config)
	slow := make([]*Decision, 0, 2)
	for i := range 2 {
		d := a.Admit(Pod{Namespace: "slow", Name: fmt.Sprint(i), UID: fmt.Sprint(i)})
		wantKeep(t, d)
		slow = append(slow, d)
	}
	wantDrop(t, a.Admit(Pod{Namespace: "slow", Name: "2", UID: "2"}), spool.ReasonConcurrency)
	wantKeep(t, a.Admit(web))
	wantKeep(t, a.Admit(web))
	slow[0].Done(kept)
	wantKeep(t, a.Admit(Pod{Namespace: "slow", Name: "3", UID: "3"}))
}
