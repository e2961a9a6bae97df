// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apistatus

import (
	"context"
	"errors"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/budget"
)

// What users can do about a request that is too large.
const (
	selectLess = "request the crashes of one pod"
	thinOut    = "ask an administrator to set retention.maxRecordsPerGroup and to check that gc runs"
)

// WhySkipped returns the reason for which a list lacks a namespace, for users. It returns "" if the
// error does not concern a single namespace.
func WhySkipped(err error) string {
	switch {
	case errors.Is(err, storage.ErrTooManyCrashes), errors.Is(err, budget.ErrTooLarge):
		return "it has too many crash records; " + thinOut
	case errors.Is(err, budget.ErrBusy):
		return "the server has too little free memory for it; try again later"
	case errors.Is(err, context.DeadlineExceeded):
		return "it takes too long to read; request it separately"
	case errors.Is(err, storage.ErrCorrupt):
		return "its history of crashes is damaged; request it separately for details"
	}
	return ""
}
