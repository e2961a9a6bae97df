// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/util/bytesize"
)

// A progress bar has at most barWidth characters. It is omitted if fewer than minBarWidth fit.
const (
	barWidth    = 24
	minBarWidth = 8
)

const (
	// terminalInterval is the time between updates of the progress line on a terminal.
	terminalInterval = 200 * time.Millisecond
	// logInterval is the time between progress lines if the output is not a terminal.
	logInterval = 10 * time.Second
)

// progress prints the progress of a download.
type progress struct {
	title   string // printed before the first progress, unless it is empty
	meter   *fetch.Meter
	out     io.Writer
	columns func() int // current width of the terminal; 0 if out is not a terminal
	start   time.Time
	width   int // of the current line on the terminal
}

// ShowProgress prints the progress of a download until stop is called. stop prints the final state.
// If nothing was downloaded, ShowProgress prints nothing, not even the title.
func (a *App) ShowProgress(title string, m *fetch.Meter) (stop func()) {
	p := &progress{title: title, meter: m, out: a.ErrOut, start: time.Now()}
	p.columns = func() int { return a.TerminalWidth(a.ErrOut) }
	interval := logInterval
	if p.columns() > 0 {
		interval = terminalInterval
	}
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		t := time.NewTicker(interval)
		defer t.Stop()
		for {
			select {
			case <-t.C:
				p.show(time.Now())
			case <-done:
				p.show(time.Now())
				p.endLine()
				return
			}
		}
	})
	return func() { close(done); wg.Wait() }
}

func (p *progress) show(now time.Time) {
	if err := p.meter.RetryReason(); err != nil {
		p.endLine()
		fmt.Fprintf(p.out, "retrying: %s\n", Line(Message(err)))
	}
	total := p.meter.Total()
	resumed := p.meter.Resumed()
	received := p.meter.Received()
	if total == 0 {
		return
	}
	if p.title != "" {
		fmt.Fprintln(p.out, p.title)
		p.title = ""
	}
	columns := p.columns()
	line := progressLine(total, resumed, received, p.meter.Written(), now.Sub(p.start), columns)
	if columns == 0 {
		fmt.Fprintln(p.out, line)
		return
	}
	fmt.Fprintf(p.out, "\r%s%s", line, strings.Repeat(" ", max(0, min(p.width, columns-1)-len(line))))
	p.width = len(line)
}

// endLine ends the current line on the terminal.
func (p *progress) endLine() {
	if p.width > 0 {
		fmt.Fprintln(p.out)
		p.width = 0
	}
}

// progressLine describes the progress, the speed and the remaining time of a download. On a
// terminal it omits values that do not fit, because a wrapped line cannot be overwritten.
func progressLine(total, resumed, received, written int64, elapsed time.Duration, columns int) string {
	share := min(float64(resumed+received)/float64(total), 1)
	line := fmt.Sprintf("%3.0f%%  %s of %s", 100*share, bytesize.Format(min(resumed+received, total)), bytesize.Format(total))
	var more []string // in the order of their importance
	if seconds := elapsed.Seconds(); seconds > 0 && received > 0 {
		rate := float64(received) / seconds
		more = append(more, bytesize.Format(int64(rate))+"/s")
		if left := total - resumed - received; left > 0 {
			more = append(more, duration.HumanDuration(time.Duration(float64(left)/rate*float64(time.Second)))+" left")
		}
	}
	if resumed > 0 {
		more = append(more, bytesize.Format(resumed)+" resumed")
	}
	more = append(more, "written "+bytesize.Format(written))
	if columns == 0 {
		return strings.Join(append([]string{line}, more...), "  ")
	}
	fits := columns - 1 // some terminals begin a new line after the last column
	for _, s := range more {
		if len("[] ")+minBarWidth+len(line)+2+len(s) > fits {
			break
		}
		line += "  " + s
	}
	if width := min(fits-len(line)-len("[] "), barWidth); width >= minBarWidth {
		n := int(share * float64(width))
		line = "[" + strings.Repeat("#", n) + strings.Repeat("-", width-n) + "] " + line
	}
	return line[:min(len(line), max(fits, 0))]
}
