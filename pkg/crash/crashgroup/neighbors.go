// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"slices"
	"strings"
)

// controllers contains the kinds of workloads that name their pods <workload>-<suffix>. Their
// suffixes are random or have different forms, so two of them have no name of a pod in common.
var controllers = []string{"deployment", "rollout", "statefulset", "daemonset", "cronjob"}

// comparedLength is the part of the name of a workload that the names of its pods contain for
// certain. Kubernetes shortens generated names to 63 characters.
const comparedLength = 40

// AnyKind returns an argument of AreNeighbors for a workload or an owner of an unknown kind.
func AnyKind(name string) string { return "/" + name }

// WorkloadOfName returns an argument of AreNeighbors for the workload of a group, or "".
func WorkloadOfName(group string) string {
	if name := hashed.ReplaceAllString(group, ""); name != group && name != "" {
		return AnyKind(name)
	}
	return ""
}

// AreNeighbors reports whether a pod of one workload, such as deployment/checkout, cannot have the
// name of a pod of another one, so that readers of one do not need the records of the other. If
// their names are similar, a pod may have left its controller, or an earlier release may have
// counted it for a single run. It reports false for a text that names no workload.
func AreNeighbors(a, b string) bool {
	kindA, nameA, validA := strings.Cut(a, "/")
	kindB, nameB, validB := strings.Cut(b, "/")
	controllerA := slices.Contains(controllers, kindA)
	controllerB := slices.Contains(controllers, kindB)
	switch {
	case !validA || !validB:
		return false
	case controllerA && controllerB:
		return a != b
	case controllerA || controllerB:
		return !beginAlike(nameA+"-", nameB+"-")
	case kindA == "job" || kindB == "job":
		return !beginAlike(nameA, nameB)
	}
	return false // other owners choose any names for their pods
}

// beginAlike reports whether one name begins with the other, as they appear in names of groups.
func beginAlike(a, b string) bool {
	const maxName = 256 // a selector can have a megabyte, and is compared with each record
	a = inName(a[:min(len(a), maxName)])
	b = inName(b[:min(len(b), maxName)])
	n := min(len(a), len(b), comparedLength)
	return a[:n] == b[:n]
}
