// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// WorkloadOf returns the workload of a pod as the records name it, such as deployment/checkout.
func WorkloadOf(p *corev1.Pod) string { return crashOf(p).Status.Workload }

// Names reports whether an argument such as deploy/pay or pay names an object such as
// deployment/pay.
func Names(arg, object string) bool {
	kind, name, _ := splitKind(arg)
	ownKind, ownName, _ := strings.Cut(object, "/")
	return name == ownName && cmp.Or(kind, ownKind) == ownKind
}
