// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"strconv"
	"strings"
)

// memoryLimit returns GOMEMLIMIT in bytes, or 0 if it is not among the strings with which the
// process was started. See parseByteCount in runtime/string.go for its format.
func memoryLimit(started []string) int64 {
	shifts := map[string]int{"": 0, "B": 0, "KiB": 10, "MiB": 20, "GiB": 30, "TiB": 40}
	for _, s := range started {
		value, found := strings.CutPrefix(s, "GOMEMLIMIT=")
		digits := strings.TrimRight(value, "KMGTiB")
		shift, valid := shifts[value[len(digits):]]
		if !found || !valid {
			continue
		}
		if n, err := strconv.ParseUint(digits, 10, 64); err == nil && n <= maxHeap>>shift {
			return int64(n << shift)
		}
	}
	return 0
}
