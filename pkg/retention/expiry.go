// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import "time"

// maxPause is the longest time between two runs that does not interrupt AppliedAges. It allows for
// a daily schedule. After a longer pause, gc may have been suspended, or the clock may have jumped.
const maxPause = 26 * time.Hour

// AppliedAges says since when gc has applied its limits on the age of crash records and logs. Most
// of them can be from one outage, and then expire together. That is no mistake if the limit is not
// new, so Plan.Postpone does not delay it. The zero value means that no limit has been applied.
type AppliedAges struct {
	// LastRun is the time of the last call of Update.
	LastRun time.Time `json:"lastRun"`
	// Default applies to the namespaces that are not in Namespaces.
	Default appliedLimits `json:"default"`
	// Namespaces contains those that have their own limits, or had them within RemovalDelay.
	Namespaces map[string]appliedLimits `json:"namespaces,omitempty"`
}

// ageLimits contains the values of a Policy that determine when records and logs of a namespace
// expire. The JSON has nanoseconds.
type ageLimits struct {
	MaxAge        time.Duration `json:"maxAge"`
	MinRetention  time.Duration `json:"minRetention"`
	MaxCountedAge time.Duration `json:"maxCountedAge"`
	MaxCrashAge   time.Duration `json:"maxCrashAge"`
}

// appliedLimits are limits that all runs since a time have had. The time is zero if it is unknown.
type appliedLimits struct {
	ageLimits
	Since time.Time `json:"since"`
}

func (p Policy) ageLimits(l Limits) ageLimits {
	return ageLimits{l.MaxAge, l.MinRetention, p.MaxCountedAge, p.MaxCrashAge}
}

// Update returns the ages for a run with a policy. now must be the right time.
func (a AppliedAges) Update(p Policy, now time.Time) AppliedAges {
	if pause := now.Sub(a.LastRun); pause < 0 || pause > maxPause {
		a = AppliedAges{}
	}
	next := AppliedAges{LastRun: now, Default: a.Default.change(p.ageLimits(p.Limits), now), Namespaces: map[string]appliedLimits{}}
	for name, before := range a.Namespaces {
		if l := before.change(next.Default.ageLimits, now); !l.isEstablished(now) {
			next.Namespaces[name] = l
		}
	}
	for name, l := range p.Namespaces {
		next.Namespaces[name] = a.of(name).change(p.ageLimits(l), now)
	}
	return next
}

func (a AppliedAges) of(namespace string) appliedLimits {
	if l, own := a.Namespaces[namespace]; own {
		return l
	}
	return a.Default
}

// change returns l if it has the limits, and otherwise the limits since now.
func (l appliedLimits) change(to ageLimits, now time.Time) appliedLimits {
	if l.ageLimits != to || l.Since.IsZero() {
		return appliedLimits{to, now}
	}
	return l
}

// isEstablished reports whether the limits have been applied for RemovalDelay.
func (l appliedLimits) isEstablished(now time.Time) bool {
	return !l.Since.IsZero() && now.Sub(l.Since) >= RemovalDelay
}

// isOrdinary reports whether a record or a log of an action has reached an established limit on its
// age within RemovalDelay. One that is far older has another reason, such as a wrong clock of its
// node or a restore.
func (a AppliedAges) isOrdinary(action *CrashAction, r *CrashRecord) bool {
	l := a.of(action.Namespace)
	var limit time.Duration
	switch action.Rule {
	case RuleMaxAge:
		limit = l.MaxAge
	case RuleInHistory:
		limit = l.MaxCountedAge
	case RuleMaxCrashAge:
		limit = l.MaxCrashAge
	}
	overdue := a.LastRun.Sub(r.Created()) - limit
	return limit > 0 && l.isEstablished(a.LastRun) && overdue > 0 && overdue <= RemovalDelay
}
