// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import "testing"

func TestChartGivesExamplesForInvalidQuantities(t *testing.T) {
	t.Parallel()
	const valid = "store.url=s3://coredumps,image.registry=coredump.invalid,tls.existingSecret=tls,"
	checkRejected(t, map[string]string{
		valid + "retention.maxAge=30 days":      "retention.maxAge 30 days: must be a duration such as 30d",
		"retention.maxBytes=500GB":              "retention.maxBytes 500GB: must be a size such as 500G",
		"retention.namespaces.bank.maxAge=7":    "bank.maxAge 7: must have a unit, such as 7d for days",
		"retention.namespaces.shop.maxAge=week": "shop.maxAge week: must be a duration such as 30d",
		"quickStart.size=20GB":                  "quickStart.size 20GB: must be a size above 0, such as 20Gi",
		"gc.env.GOMEMLIMIT=400Mi":               "gc.env.GOMEMLIMIT 400Mi: must be a size such as 400MiB",
	})
}
