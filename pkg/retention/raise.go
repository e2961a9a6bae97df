// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"maps"
	"slices"
)

// Of returns the limits of a namespace, or of DefaultLimits.
func (p Policy) Of(namespace string) Limits { return p.limits(Key{Namespace: namespace}) }

// LimitNames returns DefaultLimits, and then the sorted names of the namespaces that have their own
// limits in any of the policies.
func LimitNames(policies ...Policy) []string {
	names := []string{DefaultLimits}
	for _, p := range policies {
		names = slices.AppendSeq(names, maps.Keys(p.Namespaces))
	}
	slices.Sort(names[1:])
	return slices.Compact(names)
}

// AtLeast returns p with each limit of other that keeps more. It leaves the rules that concern only
// the data of one cluster, and the grace periods of uploads.
func (p Policy) AtLeast(other Policy) Policy {
	raised := p.clone()
	for _, name := range LimitNames(p, other) {
		raised.set(name, p.Of(name).atLeast(other.Of(name)))
	}
	raised.MaxTotalBytes = higherLimit(p.MaxTotalBytes, other.MaxTotalBytes)
	raised.MaxCrashAge = higherLimit(p.MaxCrashAge, other.MaxCrashAge)
	return raised
}

// atLeast returns l with each limit on dumps of other that keeps more.
func (l Limits) atLeast(other Limits) Limits {
	l.MaxAge = higherLimit(l.MaxAge, other.MaxAge)
	l.MaxBytes = higherLimit(l.MaxBytes, other.MaxBytes)
	l.MaxPerContainer = higherLimit(l.MaxPerContainer, other.MaxPerContainer)
	l.KeepLast = max(l.KeepLast, other.KeepLast)
	l.MinRetention = max(l.MinRetention, other.MinRetention)
	return l
}

// higherLimit returns the limit that keeps more. 0 means no limit.
func higherLimit[T ~int | ~int64](a, b T) T {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

// clone returns a copy of the policy that set can change.
func (p Policy) clone() Policy {
	namespaces := map[string]Limits{}
	maps.Copy(namespaces, p.Namespaces)
	p.Namespaces = namespaces
	return p
}

// set replaces the limits of a namespace, or of DefaultLimits.
func (p *Policy) set(name string, l Limits) {
	if name == DefaultLimits {
		p.Limits = l
	} else {
		p.Namespaces[name] = l
	}
}
