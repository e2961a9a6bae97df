// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"encoding/json"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

// HeapProfile converts a heap to that of the API, within its limits and with printable texts. It
// returns nil for nil, and if a number is out of range.
func HeapProfile(heap *stacktrace.Heap) (profile *v1alpha1.HeapProfile) {
	data, _ := json.Marshal(heap) // never fails; the fields have the same names in JSON
	if json.Unmarshal(data, &profile) != nil || profile == nil {
		return nil
	}
	profile.Functions = profile.Functions[:min(len(profile.Functions), v1alpha1.MaxHeapFunctions)]
	if p := profile.Python; p != nil {
		p.Variables = p.Variables[:min(len(p.Variables), v1alpha1.MaxHeapVariables)]
	}
	safetext.Fields(profile, stacktrace.MaxText)
	return profile
}
