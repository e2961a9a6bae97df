// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// The programs that are killed, and the faults of the store and the spool.
const (
	corepipe      = "corepipe"
	corestack     = "corestack"
	nodeHandler   = "nodehandler"
	apiServer     = "apiserver"
	kubeAPIServer = "kube-apiserver"
	gc            = "gc"

	away = "away"
	slow = "slow"
	full = "full"

	noSpace = "no space"
)

var (
	victims     = []string{corepipe, corestack, nodeHandler, apiServer, kubeAPIServer, gc}
	storeFaults = []string{away, slow, full}
)

// killsPerHour is the minimum rate of kills.
const killsPerHour = 1000

// tally counts the faults. It is safe for concurrent use.
type tally struct {
	mu     sync.Mutex
	counts map[string]int
}

func (t *tally) add(fault string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts[fault]++
}

// sum returns the number of the given faults, and a text with the number of each.
func (t *tally) sum(faults ...string) (n int, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var each []string
	for _, fault := range faults {
		n += t.counts[fault]
		each = append(each, fmt.Sprint(fault, " ", t.counts[fault]))
	}
	return n, strings.Join(each, ", ")
}

func (t *tally) String() string {
	n, kills := t.sum(victims...)
	_, store := t.sum(storeFaults...)
	_, spool := t.sum(noSpace)
	return fmt.Sprintf("%d kills (%s); store %s; %s", n, kills, store, spool)
}

// checkEnough returns an error if the faults are too few for a run of the given duration.
func (t *tally) checkEnough(d time.Duration) error {
	for _, fault := range slices.Concat(victims, storeFaults, []string{noSpace}) {
		if n, text := t.sum(fault); n == 0 {
			return fmt.Errorf("a fault has not occurred: %s, want at least 1", text)
		}
	}
	if n, _ := t.sum(victims...); float64(n) < killsPerHour*d.Hours() {
		return fmt.Errorf("%d kills in %s, want %d for each hour", n, d, killsPerHour)
	}
	return nil
}
