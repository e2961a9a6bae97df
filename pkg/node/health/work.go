// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"fmt"
	"sync"
	"time"

	"example.io/coredump/pkg/util/duration"
)

const (
	// failureTime is the time for which work must fail before its component does.
	failureTime = 5 * time.Minute
	// reportPause is the minimum time between two reports.
	reportPause = time.Minute
	// idleTime is the time without a failure after which no work seems to wait. It exceeds two
	// retries with their timeouts.
	idleTime = 3 * time.Minute
)

// Track returns a function that receives the results of a component that retries its work itself,
// about each minute. The component fails after five minutes with only errors. Its error is then
// logged and counted once a minute. It works again after a nil, or three minutes without a result.
// The function is safe for concurrent use.
func (c *Components) Track(component string) func(ctx context.Context, result error) {
	w := &work{components: c, component: component}
	return w.add
}

// work contains the errors of a component since it has last worked.
type work struct {
	components *Components
	component  string

	mu       sync.Mutex
	first    time.Time   // of the errors; zero without any
	reported time.Time   // of the last report
	idle     *time.Timer // ends the errors after idleTime; nil without any
}

func (w *work) add(ctx context.Context, result error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.idle != nil {
		w.idle.Stop()
	}
	if result == nil {
		w.first = time.Time{}
		w.idle = nil
		w.components.set(w.component, nil)
		return
	}
	if w.first.IsZero() {
		w.first = time.Now()
	}
	w.idle = time.AfterFunc(idleTime, func() { w.add(ctx, nil) })
	if failing := time.Since(w.first); failing >= failureTime && time.Since(w.reported) >= reportPause {
		w.reported = time.Now()
		err := fmt.Errorf("for %s: %w", duration.Words(failing), result)
		w.components.set(w.component, err)
		report(ctx, w.component, err)
	}
}
