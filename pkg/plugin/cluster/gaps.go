// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"

	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
)

// OnlyStored explains Gaps.Counted.
const OnlyStored = "the numbers count only the stored records; list --group without a pod or a selector has the totals"

// CrashesForbidden explains Gaps.CrashesForbidden.
const CrashesForbidden = "crashes without a dump are missing: your role lacks podcrashes, which coredump-viewer has"

// Gaps collects what the lists of a session lack. It is not safe for concurrent use.
type Gaps struct {
	// Skipped maps each namespace that the server has skipped to a warning that names it.
	Skipped map[string]string
	// Counted is true if a part of a group was counted from its records, which gc can have removed.
	Counted bool
	// CrashesForbidden is true if a list or a watch has only dumps, for lack of a permission.
	CrashesForbidden bool

	others rest.WarningHandlerWithContext
}

// WithGaps returns a copy of the session in which the server can skip a namespace in a list of all
// namespaces. The caller must show the gaps.
func (s *Session) WithGaps() (*Session, *Gaps) {
	partial := *s
	partial.gaps = &Gaps{Skipped: map[string]string{}, others: s.config.WarningHandlerWithContext}
	return &partial, partial.gaps
}

// HandleWarningHeaderWithContext implements rest.WarningHandlerWithContext.
func (g *Gaps) HandleWarningHeaderWithContext(ctx context.Context, code int, agent, text string) {
	skipped, ok := strings.CutPrefix(text, v1alpha1.SkippedWarning)
	if !ok {
		g.others.HandleWarningHeaderWithContext(ctx, code, agent, text)
		return
	}
	namespace, _, _ := strings.Cut(skipped, ":")
	g.Skipped[namespace] = cli.Line(text)
}

// Warnings returns a line for each gap.
func (g *Gaps) Warnings() (lines []string) {
	for _, namespace := range cli.SortedKeys(g.Skipped) {
		lines = append(lines, g.Skipped[namespace])
	}
	if g.CrashesForbidden {
		lines = append(lines, CrashesForbidden)
	}
	if g.Counted {
		lines = append(lines, OnlyStored)
	}
	return lines
}

// warningPrinter prints the warnings of servers, which client-go would pass to klog.
type warningPrinter struct {
	mu  sync.Mutex
	out io.Writer
}

// HandleWarningHeaderWithContext implements rest.WarningHandlerWithContext.
func (p *warningPrinter) HandleWarningHeaderWithContext(_ context.Context, code int, _, text string) {
	const ofKubernetes = 299
	p.mu.Lock()
	defer p.mu.Unlock()
	if code == ofKubernetes && text != "" {
		fmt.Fprintln(p.out, "warning: "+cli.Line(text))
	}
}
