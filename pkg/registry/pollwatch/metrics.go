// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

var (
	watches = metrics.NewGauge(&metrics.GaugeOpts{
		Name:           "coredump_apiserver_watches",
		Help:           "Number of open watches.",
		StabilityLevel: metrics.ALPHA,
	})
	polls = metrics.NewCounterVec(&metrics.CounterOpts{
		Name:           "coredump_apiserver_watch_polls_total",
		Help:           "Number of times that the server looked for changes for watches, by result (ok, failed).",
		StabilityLevel: metrics.ALPHA,
	}, []string{"result"})
	ended = metrics.NewCounterVec(&metrics.CounterOpts{
		Name: "coredump_apiserver_watches_ended_total",
		Help: "Number of watches that the server rejected or ended, by reason (expired: the client must list again; " +
			"slow: the client did not read its events; failed: the object store could not be read, or memory was insufficient).",
		StabilityLevel: metrics.ALPHA,
	}, []string{"reason"})
)

// Label values of the metrics polls and ended.
const (
	pollOK, pollFailed             = "ok", "failed"
	endExpired, endSlow, endFailed = "expired", "slow", "failed"
)

func init() {
	legacyregistry.MustRegister(watches, polls, ended)
	for _, r := range []string{pollOK, pollFailed} {
		polls.WithLabelValues(r)
	}
	for _, r := range []string{endExpired, endSlow, endFailed} {
		ended.WithLabelValues(r)
	}
}
