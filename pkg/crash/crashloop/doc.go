// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package crashloop finds the crash loops in the recent records of a workload, and their
// beginnings. A crash group cannot say that: it counts its crashes by day and by version.
//
// The failures of one container without a pause are a Series, which can be a loop. Series that
// overlap in time are an Episode. The package sends no requests and reads no clock.
//
// A pause is one of these:
//
//   - 16 minutes without a failure (crash.LoopEndsAfter).
//   - A run of at least a minute that lasts ten times as long as each of the next two runs
//     (workingTime). After an earlier loop, three failures then suffice.
//   - For a loop in another pod, the time in which the earlier loops should have failed again
//     (Series.overdue).
//
// The command notify reports the first loop of a version after a pause; see its loops.go. On the
// first day of a group that is new in its version, three plain exits of a container in three hours
// count too (History.Repetition). If the group is older than three hours, they must follow 90 quiet
// minutes. If they then become a loop, it is reported again only if it blames the rollout.
//
// These loops are silent:
//
//   - A loop of a group that had 10 crashes on each of the two previous days (IsUsual), unless it
//     follows a run of 2.5 hours, has three failures in a minute, or began with a rollout.
//   - A further loop in a group that has been in a loop for an hour, except in a new version.
//   - A loop in an older pod that is found in the first 16 minutes after the installation.
package crashloop
