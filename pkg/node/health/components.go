// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/spool"
)

// Components that can fail without ending the program. They are label values of
// component_failures_total.
const (
	ComponentSpool     = "spool"           // the directory for dumps from the kernel
	ComponentSettings  = "kernel-settings" // core_pattern and the program that it runs
	ComponentDecisions = "verdicts"        // decisions for corepipe; the name in released versions
	ComponentSocket    = "core-socket"     // mode socket
	ComponentHTTP      = "http"            // probes and metrics
	ComponentFile      = "check-file"
	ComponentRecords   = "records"        // writes of crash records to the store
	ComponentKubeAPI   = "kube-apiserver" // requests for namespaces
)

// retries defines the pauses between attempts to run a component.
var retries = wait.Backoff{Duration: time.Second, Factor: 2, Steps: 10, Cap: time.Minute}

// Components stores the current errors of components. It retries a failed component, so that the
// failure does not end the program and stop uploads. The zero value is ready to use. It is safe for
// concurrent use.
type Components struct {
	mu      sync.Mutex
	current map[string]error
}

// Retry calls run until it returns nil or ctx ends. It logs, counts and stores each error. run must
// call works when the component works, which clears the error.
func (c *Components) Retry(ctx context.Context, component string, run func(ctx context.Context, works func()) error) {
	works := func() { c.set(component, nil) }
	backoff := retries
	for {
		err := run(ctx, works)
		if err == nil || ctx.Err() != nil {
			return
		}
		if failedBefore := c.set(component, err); !failedBefore {
			backoff = retries
		}
		pause := backoff.Step()
		report(ctx, component, err, "retryAfter", pause)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// report counts and logs a failure. kubectl coredump status quotes the last error in the log.
func report(ctx context.Context, component string, err error, keysAndValues ...any) {
	componentFailures.WithLabelValues(component).Inc()
	klog.FromContext(ctx).Error(err, "Failed to run a part of the node handler; this node is not ready until a retry succeeds",
		append([]any{"component", component}, keysAndValues...)...)
}

// RetryUntilReplaced is like Retry, but ends with spool.ErrReplaced when run returns that error.
func (c *Components) RetryUntilReplaced(ctx context.Context, component string, run func(ctx context.Context, works func()) error) (replaced error) {
	c.Retry(ctx, component, func(ctx context.Context, works func()) error {
		err := run(ctx, works)
		if errors.Is(err, spool.ErrReplaced) {
			replaced = err
			return nil
		}
		return err
	})
	return replaced
}

// set stores the error of a component, or nil, and reports whether there was an error before.
func (c *Components) set(component string, err error) (failedBefore bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	failedBefore = c.current[component] != nil
	if c.current == nil {
		c.current = map[string]error{}
	}
	c.current[component] = err
	return failedBefore
}

// Err returns the current errors of all components, or nil.
func (c *Components) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var errs []error
	for _, component := range slices.Sorted(maps.Keys(c.current)) {
		if err := c.current[component]; err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", component, err))
		}
	}
	return errors.Join(errs...)
}
