// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package procfs

import (
	"math"
	"strconv"
)

// Names of limits in /proc/<pid>/limits; see proc_pid_limits(5).
const (
	CoreLimit     = "Max core file size"
	FileSizeLimit = "Max file size"
)

// MaxLimitsFile is the maximum size of /proc/<pid>/limits in bytes.
const MaxLimitsFile = 4096

// SoftLimit returns the soft limit with the given name from the content of /proc/<pid>/limits. It
// returns math.MaxUint64 for "unlimited", and false if the limit is missing.
func SoftLimit(limits []byte, name string) (limit uint64, ok bool) { return limitIn(limits, name, 0) }

// HardLimit is like SoftLimit for the hard limit.
func HardLimit(limits []byte, name string) (limit uint64, ok bool) { return limitIn(limits, name, 1) }

func limitIn(limits []byte, name string, column int) (limit uint64, ok bool) {
	fields := fieldsAfter(limits, name+" ")
	if len(fields) <= column {
		return 0, false
	}
	if fields[column] == "unlimited" {
		return math.MaxUint64, true
	}
	limit, err := strconv.ParseUint(fields[column], 10, 64)
	return limit, err == nil
}
