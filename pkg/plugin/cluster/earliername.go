// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
)

// WithGroup returns t for the group with which the server answers for a name, and prints a note if
// the names differ. After any error, it keeps the name, because commands need only lists of groups.
func (s *Session) WithGroup(ctx context.Context, namespace string, t Target, name string) Target {
	t.Group = name
	if namespace == "" || !crashgroup.IsName(name) {
		return t
	}
	g, err := s.Dumps.CoredumpV1alpha1().CrashGroups(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil || !storage.ValidPod(g.Name) {
		return t
	}
	if g.Name != name {
		fmt.Fprintf(s.App.ErrOut, "%s is an earlier name of %s%s\n", name, GroupPrefix, g.Name)
	}
	t.Group = g.Name
	t.groupWorkload = g.Spec.Workload
	return t
}
