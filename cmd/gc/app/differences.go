// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"fmt"
	"time"

	"github.com/prometheus/common/model"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/pkg/retention"
)

// difference describes the limits of a namespace, or of retention.DefaultLimits, that are lower
// than in another policy.
type difference struct {
	namespace string
	// limits contains texts such as "maxAge=3d18h instead of 90d".
	limits []string
}

// differences compares two policies. For a namespace, it omits what differs as in the default.
func differences(lower, higher retention.Policy) (all []difference) {
	lowerDefault, higherDefault := settings(lower, retention.DefaultLimits), settings(higher, retention.DefaultLimits)
	for _, namespace := range retention.LimitNames(lower, higher) {
		isDefault := namespace == retention.DefaultLimits
		high := settings(higher, namespace)
		var limits []string
		for i, low := range settings(lower, namespace) {
			if low == high[i] || !isDefault && low == lowerDefault[i] && high[i] == higherDefault[i] {
				continue
			}
			name := low.field
			if isDefault || name == "" {
				name = low.flag
			}
			limits = append(limits, fmt.Sprintf("%s=%s instead of %s", name, low.value, high[i].value))
		}
		if len(limits) > 0 {
			all = append(all, difference{namespace, limits})
		}
	}
	return all
}

// setting is a limit as users write it. field is empty if the file for --config cannot set it.
type setting struct{ flag, field, value string }

// settings returns the limits of a namespace that gc can raise, always in the same order.
func settings(p retention.Policy, namespace string) []setting {
	l := p.Of(namespace)
	return []setting{
		{"--max-age", "maxAge", durationText(l.MaxAge)},
		{"--keep-last", "keepLast", fmt.Sprint(l.KeepLast)},
		{"--max-per-container", "maxPerContainer", fmt.Sprint(l.MaxPerContainer)},
		{"--max-bytes-per-namespace", "maxBytes", sizeText(l.MaxBytes)},
		{"--min-retention", "", durationText(l.MinRetention)},
		{"--max-bytes", "", sizeText(p.MaxTotalBytes)},
		{"--max-crash-age", "", durationText(p.MaxCrashAge)},
	}
}

func durationText(d time.Duration) string {
	if d == 0 {
		return "0"
	}
	return model.Duration(d).String()
}

// sizeText does not round, so that different sizes have different texts.
func sizeText(bytes int64) string { return resource.NewQuantity(bytes, resource.BinarySI).String() }
