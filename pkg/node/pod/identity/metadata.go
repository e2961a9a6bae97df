// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"maps"
	"slices"
	"strings"
)

// maxMapBytes limits the labels, and the annotations, that are kept of an object, in bytes.
const maxMapBytes = 16 << 10

// limitEntries returns the labels or annotations that fit into maxMapBytes. Those with
// AnnotationPrefix come first, so that others cannot displace them. With ownOnly, it omits the
// others. This is for annotations, which can be large and contain secrets.
func limitEntries(m map[string]string, ownOnly bool) map[string]string {
	var kept map[string]string
	size := 0
	keys := slices.Sorted(maps.Keys(m))
	for _, own := range []bool{true, false} {
		for _, key := range keys {
			if strings.HasPrefix(key, AnnotationPrefix) != own || ownOnly && !own {
				continue
			}
			if size += len(key) + len(m[key]); size > maxMapBytes {
				return kept
			}
			if kept == nil {
				kept = map[string]string{}
			}
			kept[key] = m[key]
		}
	}
	return kept
}
