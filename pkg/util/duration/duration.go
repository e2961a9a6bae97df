// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package duration parses the durations and times that people write, in the same way for all flags,
// files, parameters and URLs.
package duration

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

// longUnits are the units that time.ParseDuration does not know, in hours. A day has 24 hours, and
// a year 365 days.
var longUnits = map[string]time.Duration{"d": 24, "w": 7 * 24, "y": 365 * 24}

// longPart matches a number with one of longUnits.
var longPart = regexp.MustCompile(`([.0-9]+)([dwy])`)

var errInvalid = errors.New("must be a duration such as 30s, 12h, 7d or 1d12h")

// Parse parses a duration in the format of time.ParseDuration, which can also contain years, weeks
// and days: 1.5h, 7d, 1d12h, 2w. Only durations without these units can be negative.
func Parse(s string) (time.Duration, error) {
	hours := longPart.ReplaceAllStringFunc(s, func(part string) string {
		match := longPart.FindStringSubmatch(part)
		factor := longUnits[match[2]]
		d, err := time.ParseDuration(match[1] + "h")
		if err != nil || d > math.MaxInt64/factor {
			return part // also invalid below
		}
		return (d * factor).String()
	})
	d, err := time.ParseDuration(hours)
	if err != nil || hours != s && strings.ContainsAny(s, "+-") {
		return 0, errInvalid
	}
	return d, nil
}

// AllowedSince describes what Since accepts, for error messages.
const AllowedSince = "a duration back from now such as 90m, 24h, 7d or 1d12h, a date such as 2026-01-02 (UTC), " +
	"or a time such as 2026-01-02T15:04:05Z (RFC 3339)"

// Since returns the beginning of a period: a time in the format of RFC 3339, the beginning of a day
// in UTC, or a positive duration before now.
func Since(s string, now time.Time) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if t, err := time.Parse(layout, s); err == nil {
			return t, nil
		}
	}
	d, err := Parse(s)
	if err != nil || d <= 0 {
		return time.Time{}, errors.New("must be " + AllowedSince)
	}
	return now.Add(-d), nil
}

// Words returns a duration for sentences, such as "41 days" or "1 second". It is rounded down to
// the largest unit of which there are at least two. Negative durations are 0.
func Words(d time.Duration) string {
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}} {
		if d >= 2*unit.length {
			return fmt.Sprintf("%d %ss", d/unit.length, unit.name)
		}
	}
	if seconds := max(d, 0) / time.Second; seconds != 1 {
		return fmt.Sprintf("%d seconds", seconds)
	}
	return "1 second"
}

// Later returns the later of two times, or a if they are equal.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Earlier returns the earlier of two times, or a if they are equal.
func Earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
