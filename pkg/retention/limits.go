// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/common/model"
	"k8s.io/apimachinery/pkg/api/resource"
)

// DefaultLimits stands for Policy.Limits where a name of a namespace is expected. No namespace can
// have this name.
const DefaultLimits = "*"

// bounds contains the limits of a namespace, or of DefaultLimits. Only the latter has those that
// all namespaces share.
type bounds struct {
	Limits
	MaxTotalBytes int64
	MaxCrashAge   time.Duration
}

// limit describes a field of bounds that gc saves, so that it can outlive its configuration.
type limit struct {
	// flag and field are its names on the command line, and in the file for --config if it has one.
	flag, field string
	accessor
	// higher returns the value that keeps more.
	higher func(a, b int64) int64
	// text returns a value as users write it. Different values have different texts.
	text func(int64) string
	// saved and slot return its place in the state.
	saved func(*Applied) *savedLimits
	slot  func(*savedValues) *int64
}

// limitTable contains the limits that State.Decide can raise. The other rules concern only the
// data of one cluster, or uploads.
var limitTable = []limit{
	{"--max-age", "maxAge", access(func(b *bounds) *time.Duration { return &b.MaxAge }), higherLimit[int64], durationText,
		func(a *Applied) *savedLimits { return &a.Ages }, func(v *savedValues) *int64 { return &v.MaxAge }},
	{"--keep-last", "keepLast", access(func(b *bounds) *int { return &b.KeepLast }), higherMinimum, countText,
		func(a *Applied) *savedLimits { return &a.KeepLast }, onlySlot},
	{"--max-per-container", "maxPerContainer", access(func(b *bounds) *int { return &b.MaxPerContainer }), higherLimit[int64], countText,
		func(a *Applied) *savedLimits { return &a.Counts }, onlySlot},
	{"--max-bytes-per-namespace", "maxBytes", access(func(b *bounds) *int64 { return &b.MaxBytes }), higherLimit[int64], sizeText,
		func(a *Applied) *savedLimits { return &a.Bytes }, onlySlot},
	{"--min-retention", "", access(func(b *bounds) *time.Duration { return &b.MinRetention }), higherMinimum, durationText,
		func(a *Applied) *savedLimits { return &a.Ages }, func(v *savedValues) *int64 { return &v.MinRetention }},
	{"--max-bytes", "", access(func(b *bounds) *int64 { return &b.MaxTotalBytes }), higherLimit[int64], sizeText,
		func(a *Applied) *savedLimits { return &a.Total }, onlySlot},
	{"--max-crash-age", "", access(func(b *bounds) *time.Duration { return &b.MaxCrashAge }), higherLimit[int64], durationText,
		func(a *Applied) *savedLimits { return &a.Ages }, func(v *savedValues) *int64 { return &v.MaxCrashAge }},
}

// accessor reads and writes a field of bounds.
type accessor struct {
	get func(bounds) int64
	set func(*bounds, int64)
}

func access[T ~int | ~int64](field func(*bounds) *T) accessor {
	return accessor{
		get: func(b bounds) int64 { return int64(*field(&b)) },
		set: func(b *bounds, value int64) { *field(b) = T(value) },
	}
}

// higherLimit returns the maximum that keeps more. 0 means no limit.
func higherLimit[T ~int64](a, b T) T {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

func higherMinimum(a, b int64) int64 { return max(a, b) }

func countText(n int64) string { return strconv.FormatInt(n, 10) }

func sizeText(bytes int64) string { return resource.NewQuantity(bytes, resource.BinarySI).String() }

func durationText(d int64) string {
	const day = int64(24 * time.Hour)
	switch {
	case d == 0:
		return "0"
	case d%day == 0: // not as weeks or years
		return countText(d/day) + "d"
	}
	return model.Duration(d).String()
}

// atLeast returns b with each limit of other that keeps more.
func (b bounds) atLeast(other bounds) bounds {
	for _, l := range limitTable {
		l.set(&b, l.higher(l.get(b), l.get(other)))
	}
	return b
}

// atLeast returns p with each limit of other that keeps more.
func (p Policy) atLeast(other Policy) Policy {
	raised := p.clone()
	for _, name := range limitNames(p, other) {
		raised.set(name, p.bounds(name).atLeast(other.bounds(name)))
	}
	return raised
}

// Of returns the limits of a namespace, or of DefaultLimits.
func (p Policy) Of(namespace string) Limits { return p.limits(Key{Namespace: namespace}) }

func (p Policy) bounds(name string) bounds {
	if name == DefaultLimits {
		return bounds{p.Limits, p.MaxTotalBytes, p.MaxCrashAge}
	}
	return bounds{Limits: p.Of(name)}
}

// set is the inverse of bounds. p must be a result of clone.
func (p *Policy) set(name string, b bounds) {
	if name == DefaultLimits {
		p.Limits, p.MaxTotalBytes, p.MaxCrashAge = b.Limits, b.MaxTotalBytes, b.MaxCrashAge
	} else {
		p.Namespaces[name] = b.Limits
	}
}

// clone returns a copy of the policy that set can change.
func (p Policy) clone() Policy {
	namespaces := map[string]Limits{}
	maps.Copy(namespaces, p.Namespaces)
	p.Namespaces = namespaces
	return p
}

// limitNames returns DefaultLimits, and then the sorted names of the namespaces that have their own
// limits in any of the policies.
func limitNames(policies ...Policy) []string {
	names := []string{DefaultLimits}
	for _, p := range policies {
		names = slices.AppendSeq(names, maps.Keys(p.Namespaces))
	}
	slices.Sort(names[1:])
	return slices.Compact(names)
}
