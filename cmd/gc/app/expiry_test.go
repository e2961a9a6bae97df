// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"testing"
	"time"

	"example.io/coredump/pkg/retention"
)

// outage returns a quiet cluster in which 24 exits of one hour have just reached an age in days.
// Five other exits are younger.
func outage(t *testing.T, days time.Duration) *environment {
	e := newEnvironment(t, "shop")
	for i := range time.Duration(24) {
		age := days*day + (i+1)*time.Minute
		e.put(e.podCrash("shop", age).Log(), "no database", age)
	}
	e.exits("shop", 1, 4, 5, 6, 7, 8)
	return e
}

// runBefore runs gc each day, from some days before now until yesterday. All dumps must stay.
func (e *environment) runBefore(days time.Duration, args ...string) {
	e.t.Helper()
	for ; days > 0; days-- {
		e.now = now.Add(-days * day)
		pods := e.pods()
		e.want(e.run(args...), exitDone, pods...)
	}
	e.now = now
}

// wantPostponed runs gc now and an hour later, and checks that the logs of the outage stay.
func (e *environment) wantPostponed(args ...string) {
	e.t.Helper()
	for range 2 {
		e.want(e.run(args...), exitIncomplete)
		e.contains(e.log, "removedLogs=0")
		e.now = e.now.Add(time.Hour)
	}
}

func TestOrdinaryExpiryIsNotPostponed(t *testing.T) {
	for flag, c := range map[string]struct {
		days    time.Duration
		records int
	}{"--max-age=14d": {14, 29}, "--max-age=30d": {30, 5}, "--max-crash-age=20d": {20, 5}} {
		e := outage(t, c.days)
		e.runBefore(3, flag)
		e.want(e.run(flag, "--dry-run"), exitDone)
		e.want(e.run(flag), exitDone)
		e.wantLogs(4, 5, 6, 7, 8)
		e.wantRecords("shop", c.records)
	}
}

func TestExpiryByANewLimitIsPostponed(t *testing.T) {
	own := policyFile(t, "namespaces: {shop: {maxAge: 20d}}")
	for name, c := range map[string]struct {
		days   time.Duration
		before []string
	}{
		"no earlier run":        {0, nil},
		"only two days":         {2, []string{"--max-age=14d"}},
		"only dry runs":         {3, []string{"--max-age=14d", "--dry-run"}},
		"lowered maxAge":        {3, []string{"--max-age=20d"}},
		"no maxAge before":      {3, nil},
		"removed own limit":     {3, []string{"--max-age=14d", own}},
		"lowered min-retention": {3, []string{"--max-age=14d", "--min-retention=20d"}},
	} {
		t.Run(name, func(t *testing.T) {
			e := outage(t, 14)
			e.runBefore(c.days, c.before...)
			e.wantPostponed("--max-age=14d")
		})
	}
}

// The limit waits for three days. The logs are then far beyond it, so their removal waits too.
func TestLoweredLimitOfANamespaceIsNotTrusted(t *testing.T) {
	e := outage(t, 14)
	e.runBefore(3, "--max-age=20d")
	lowered := []string{"--max-age=20d", policyFile(t, "namespaces: {shop: {maxAge: 14d}}")}
	for days := range 2 * retention.RemovalDelay / day {
		e.now = now.Add(days * day)
		e.wantPostponed(lowered...)
	}
	e.now = now.Add(2 * retention.RemovalDelay)
	e.want(e.run(lowered...), exitDone)
	e.wantLogs(4, 5, 6, 7, 8)
}

func TestLimitOfAnotherNamespaceDoesNotPostponeExpiry(t *testing.T) {
	e := outage(t, 14)
	e.runBefore(3, "--max-age=14d")
	e.want(e.run("--max-age=14d", policyFile(t, "namespaces: {bank: {maxAge: 1d}, shop: {keepLast: 1}}")), exitDone)
	e.wantLogs(4, 5, 6, 7, 8)
}

// The clocks of the store and of the machine can jump together.
func TestExpiryAfterAPauseIsPostponed(t *testing.T) {
	e := outage(t, 12)
	e.runBefore(4, "--max-age=14d")
	e.now = now.Add(2 * day)
	e.wantPostponed("--max-age=14d")
}

func TestRemovalOfLogsThatArriveFarTooOldIsPostponed(t *testing.T) {
	e := newEnvironment(t, "shop")
	e.runBefore(3, "--max-age=14d")
	for key, data := range outage(t, 20).files() {
		e.put(key, data, 2*day)
	}
	e.wantPostponed("--max-age=14d")
}

func TestExpiryIsPostponedIfTheStateIsDamaged(t *testing.T) {
	e := outage(t, 14)
	e.runBefore(3, "--max-age=14d")
	e.put(stateKey, "{", 0)
	e.wantPostponed("--max-age=14d")
}
