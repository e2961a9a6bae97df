// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package inflight

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
)

func acquire(t *testing.T, l *Limiter, name, namespace string, want error) *Slot {
	t.Helper()
	slot, err := l.Acquire(request.WithUser(context.Background(), &user.DefaultInfo{Name: name}), namespace)
	if !errors.Is(err, want) {
		t.Fatalf("%s in %s: %v, want %v", name, namespace, err, want)
	}
	return slot
}

func TestRequestsAreLimitedByUserNamespaceAndTotal(t *testing.T) {
	l := NewLimiter(Limits{Total: 4, PerUser: 2, PerNamespace: 3})
	first := acquire(t, l, "alice", "shop", nil)
	acquire(t, l, "alice", "shop", nil)
	acquire(t, l, "alice", "bank", ErrUserLimit)
	bob := acquire(t, l, "bob", "shop", nil)
	acquire(t, l, "bob", "shop", ErrNamespaceLimit)
	acquire(t, l, "carol", "bank", nil)
	acquire(t, l, "carol", "bank", ErrTotalLimit)
	first.Release()
	acquire(t, l, "alice", "shop", nil)
	acquire(t, l, "alice", "shop", ErrUserLimit)
	bob.Release()
	if len(l.users) != 2 || len(l.namespaces) != 2 || l.running != 3 {
		t.Errorf("%d users, %d namespaces, %d running", len(l.users), len(l.namespaces), l.running)
	}
}

func TestSlowRequestsEndIfOthersNeedTheirSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLimiter(Limits{Total: 4, PerUser: 1, PerNamespace: 3})
		var ended []string
		var transfers sync.WaitGroup
		defer transfers.Wait()
		transfer := func(name, namespace string, rate int) {
			slot := acquire(t, l, name, namespace, nil)
			meter := NewMeter()
			slot.EndIfSlow(meter, func() { ended = append(ended, name) })
			meter.Resume()
			transfers.Go(func() {
				for range 200 {
					time.Sleep(time.Second)
					meter.Add(rate)
				}
			})
		}
		transfer("fast", "shop", 2*MinRate)
		transfer("slow", "shop", 4<<10)
		transfer("slower", "shop", 1<<10)
		transfer("slowest", "bank", 0)
		time.Sleep(window - time.Second)
		acquire(t, l, "carol", "shop", ErrNamespaceLimit)
		if len(ended) != 0 {
			t.Errorf("%v ended in their first minute", ended)
		}
		time.Sleep(90 * time.Second)
		acquire(t, l, "slow", "shop", ErrUserLimit)
		if len(ended) != 0 {
			t.Errorf("%v ended, but the user has reached the own limit", ended)
		}
		acquire(t, l, "carol", "shop", ErrNamespaceLimit)
		acquire(t, l, "carol", "mill", ErrTotalLimit)
		acquire(t, l, "carol", "mill", ErrTotalLimit)
		acquire(t, l, "carol", "mill", ErrTotalLimit)
		if want := []string{"slower", "slowest", "slow"}; !slices.Equal(ended, want) {
			t.Errorf("%v ended, want %v", ended, want)
		}
	})
}

func TestRateIsTheAverageOfTheLastMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMeter()
		m.Resume()
		m.Add(1 << 30)
		for second := range 600 {
			time.Sleep(time.Second)
			m.Add(1 << 10)
			if rate, ok := m.rate(time.Now()); ok && second > 180 && int(rate) != 1<<10 {
				t.Fatalf("%v bytes per second after %d s, want 1024", rate, second)
			}
		}
	})
}
