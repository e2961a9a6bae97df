// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package crashgroup groups the crashes of a workload that probably have the same cause, and finds
// out with which version they began and ended.
//
// gc stores groups, because they outlive the crashes, and the API server adds the crashes since
// then. Both, and the kubectl plugin, must find the same group for a crash. The name of a group
// therefore depends only on the crash itself, not on other crashes. A Set returns the same groups
// in whatever order and parts crashes are added, as long as no list exceeds its limit.
//
// Publish lets the groups that different versions of the rule find for one bug share their past.
// UpdateClaims names the versions, and finds those that introduced and repaired a bug, with the
// help of package crashversion. Assess decides from these claims and from facts whether a group is
// new or has ended, and Describe says so in sentences.
package crashgroup
