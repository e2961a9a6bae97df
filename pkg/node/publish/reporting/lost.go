// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"context"

	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/publish"
)

// CoreLost reports a dump that was removed from the spool before its upload. CaptureEnded has
// already counted its capture and its crash, unless that is a crash from an emptyDir.
func (r *Reporter) CoreLost(ctx context.Context, c *publish.Crash) {
	if c.Meta.IsCrashFromVolume() {
		countCrash(c)
		countGroup(c)
	}
	suppressedTotal.WithLabelValues(namespaceLabel(c), knownReason(c.Suppressed(), suppressedReasons)).Inc()
	r.emit(podReference(c.Container), nil, Suppressed, suppressed(c, admission.Counts{}))
	if r.allowLine() {
		logger(ctx, c).Info("[coredump] Recorded a crash without its dump", "reason", c.Suppressed().Text())
	}
}
