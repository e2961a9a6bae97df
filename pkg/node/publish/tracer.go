// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"context"
	"fmt"
	"os"
	"time"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/stacktrace"
)

// traceTimeout limits the time for one dump, and queueTimeout the time to wait for other dumps.
const traceTimeout, queueTimeout = 20 * time.Second, time.Minute

// Tracer runs corestack for one dump at a time, to limit the memory. It is safe for concurrent use.
type Tracer struct {
	program string
	slot    chan struct{}
}

// NewTracer returns a Tracer. program is the path of corestack.
func NewTracer(program string) *Tracer { return &Tracer{program, make(chan struct{}, 1)} }

// Trace returns the stack traces of a core. files are the mapped files of the process. Texts in the
// result are printable and have a limited length.
func (t *Tracer) Trace(ctx context.Context, core *os.File, files []corestack.File) (*stacktrace.Report, error) {
	out, err := t.Run(ctx, corestack.Source{Core: core, Files: files})
	if err != nil {
		return nil, err
	}
	return decodeStacks(out)
}

// Run returns the output of corestack. It implements corestack.Func.
func (t *Tracer) Run(ctx context.Context, s corestack.Source) ([]byte, error) {
	queue, cancel := context.WithTimeout(ctx, queueTimeout)
	defer cancel()
	select {
	case t.slot <- struct{}{}:
	case <-queue.Done():
		return nil, fmt.Errorf("trace stacks: wait for the traces of other dumps: %w", queue.Err())
	}
	ctx, cancel = context.WithTimeout(ctx, traceTimeout)
	defer cancel()
	out, err := corestack.Run(ctx, t.program, s, func() { <-t.slot })
	if err != nil {
		return nil, fmt.Errorf("trace stacks: %w", err)
	}
	return out, nil
}
