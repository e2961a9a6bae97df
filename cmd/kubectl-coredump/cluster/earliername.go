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

// currentGroup returns the name of the group with which the server answers for a name, and prints a
// note if they differ. It returns "" after any error, because commands need only lists of groups.
func (s *Session) currentGroup(ctx context.Context, namespace, name string) string {
	if namespace == "" || !crashgroup.IsName(name) {
		return ""
	}
	g, err := s.Dumps.CoredumpV1alpha1().CrashGroups(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil || !storage.ValidPod(g.Name) {
		return ""
	}
	if g.Name != name {
		fmt.Fprintf(s.App.ErrOut, "%s is an earlier name of %s%s\n", name, GroupPrefix, g.Name)
	}
	return g.Name
}
