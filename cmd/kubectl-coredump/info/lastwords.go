// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/cmd/kubectl-coredump/cli"
	"example.io/coredump/cmd/kubectl-coredump/cluster"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/storage/contextarchive"
)

// detailTimeout limits the time to read the log, a pod or its Events, because the description is
// useful without them.
const detailTimeout = 5 * time.Second

// lastWords returns the last words in the log of a dump, which can be nil. It returns none if the
// user may not download the dump, and prints a warning after other errors.
func lastWords(ctx context.Context, s *cluster.Session, d *v1alpha1.CoreDump) lastwords.Words {
	isLog := func(f v1alpha1.ContextFile) bool { return f.Name == contextarchive.LogFile }
	if d == nil || d.Status.Context == nil || !slices.ContainsFunc(d.Status.Context.Files, isLog) {
		return lastwords.Words{}
	}
	ctx, cancel := context.WithTimeout(ctx, detailTimeout)
	defer cancel()
	files, err := s.CrashContext(ctx, s.Namespace, d.Name)
	if err != nil && !apierrors.IsForbidden(err) {
		fmt.Fprintln(s.App.ErrOut, "warning: the log cannot be read: "+cli.Line(err.Error()))
	}
	return lastwords.Of(&d.Spec.Process, contextarchive.Find(files, contextarchive.LogFile))
}
