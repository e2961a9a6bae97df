// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package inflight limits concurrent requests, so that the users of one namespace cannot block all
// others. A Limiter limits the number of requests in total, for each user and for each namespace.
// If it is full, it ends a request that a Meter reports as very slow. WithMemory and ListMemory
// reserve the memory of requests.
package inflight

import (
	"context"
	"errors"
	"sync"
	"time"

	"k8s.io/apiserver/pkg/endpoints/request"
)

// The errors of Acquire.
var (
	ErrUserLimit      = errors.New("too many concurrent requests by this user")
	ErrNamespaceLimit = errors.New("too many concurrent requests in this namespace")
	ErrTotalLimit     = errors.New("too many concurrent requests")
)

// Limits contains the maximum numbers of concurrent requests. 0 means no limit.
type Limits struct {
	Total, PerUser, PerNamespace int
}

// Limiter limits the concurrent requests of one kind. It is safe for concurrent use.
type Limiter struct {
	limits Limits

	mu         sync.Mutex
	running    int
	users      map[string]int // requests by user, without zeros
	namespaces map[string]int // requests by namespace, without zeros
	endable    map[*Slot]struct{}
}

// NewLimiter returns a Limiter without running requests.
func NewLimiter(l Limits) *Limiter {
	return &Limiter{limits: l, users: map[string]int{}, namespaces: map[string]int{}, endable: map[*Slot]struct{}{}}
}

// Slot allows one request to run.
type Slot struct {
	limiter         *Limiter
	user, namespace string
	meter           *Meter
	end             func()
}

// Acquire returns a slot for a request of the user of ctx in the namespace. If there is no free
// slot, it returns ErrUserLimit, ErrNamespaceLimit or ErrTotalLimit. For the last two, it also ends
// the slowest request if that is slower than MinRate, so that a later Acquire succeeds.
func (l *Limiter) Acquire(ctx context.Context, namespace string) (*Slot, error) {
	slot := &Slot{limiter: l, namespace: namespace}
	if u, ok := request.UserFrom(ctx); ok {
		slot.user = u.GetName()
	}
	full := func(n, limit int) bool { return limit > 0 && n >= limit }
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case full(l.users[slot.user], l.limits.PerUser):
		return nil, ErrUserLimit
	case full(l.namespaces[namespace], l.limits.PerNamespace):
		l.endSlowest(func(other *Slot) bool { return other.namespace == namespace })
		return nil, ErrNamespaceLimit
	case full(l.running, l.limits.Total):
		l.endSlowest(func(*Slot) bool { return true })
		return nil, ErrTotalLimit
	}
	l.running++
	l.users[slot.user]++
	l.namespaces[namespace]++
	return slot, nil
}

// endSlowest ends the slowest candidate if it is slower than MinRate. The caller must hold mu.
func (l *Limiter) endSlowest(candidate func(*Slot) bool) {
	var slowest *Slot
	lowest := float64(MinRate)
	now := time.Now()
	for slot := range l.endable {
		if !candidate(slot) {
			continue
		}
		if rate, ok := slot.meter.rate(now); ok && rate < lowest {
			slowest = slot
			lowest = rate
		}
	}
	if slowest != nil {
		delete(l.endable, slowest)
		slowest.end()
	}
}

// EndIfSlow allows Acquire to end the request. Acquire calls end at most once, if the rate of the
// meter is below MinRate. end must not block.
func (s *Slot) EndIfSlow(m *Meter, end func()) {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	s.meter = m
	s.end = end
	s.limiter.endable[s] = struct{}{}
}

// Release frees the slot. It must be called exactly once.
func (s *Slot) Release() {
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	delete(s.limiter.endable, s)
	s.limiter.running--
	decrement(s.limiter.users, s.user)
	decrement(s.limiter.namespaces, s.namespace)
}

// decrement subtracts 1 and deletes zeros.
func decrement(counts map[string]int, key string) {
	if counts[key]--; counts[key] == 0 {
		delete(counts, key)
	}
}
