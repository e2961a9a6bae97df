// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"context"
	"fmt"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// noteOmitted explains an empty list of dumps on standard error, if crashes match the arguments.
// It ignores errors, because the list is complete, and old roles cannot read crashes.
func (l *lister) noteOmitted(ctx context.Context) {
	s, _ := l.WithGaps() // they are not those of the list
	c, _ := s.AnyCrash(ctx, l.namespace, l.target)
	if c == nil || c.Status.Core.State == v1alpha1.CoreStored || c.LastTime().Before(l.first) {
		return
	}
	flags := "--facts"
	if c.LastTime().Before(l.firstWithoutDump) {
		flags += " --since=" + c.Spec.Process.Time.UTC().Format(time.DateOnly)
	}
	fmt.Fprintf(l.App.ErrOut, "There are crashes without a core dump, which --output=%s omits. To list them, add %s.\n",
		l.output.Format, flags)
}
