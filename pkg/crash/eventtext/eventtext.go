// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package eventtext contains the words in the Events of nodes that the kubectl plugin searches.
// Released programs write and read them, so they cannot be reworded.
package eventtext

const (
	// Core begins the Event about a refused core. In release 0.4.0, it begins the name of the file.
	Core = "core"
	// HourlyLimit is a part of each Event about a file that an hourly limit has refused.
	HourlyLimit = " reached its hourly limit"
	// NoCoreKept begins the Events about a core file in the dump directory that is not stored.
	NoCoreKept = "No core dump kept: "
	// NoSnapshot begins the Event about a snapshot that has failed.
	NoSnapshot = "No snapshot of a running process was taken: "
)
