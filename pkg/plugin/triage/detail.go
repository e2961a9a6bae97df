// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/inquiry"
	"example.io/coredump/pkg/plugin/podstate"
	"example.io/coredump/pkg/stacktrace/logline"
	"example.io/coredump/pkg/util/safetext"
)

const (
	// maxDetails limits the workloads for which logs are read.
	maxDetails = 30
	// maxCauses further ones are read because links lead to them.
	maxCauses = 10
	// parallel is the number of workloads that are read at the same time.
	parallel = 10
	// maxQuotes limits the lines of a log.
	maxQuotes = 3
	// maxQuote limits the bytes of a quote. A line that package logline has shortened fits.
	maxQuote = logline.MaxLine + len("...")
	// retryTime exceeds the longest pause of a controller that fails to create a pod.
	retryTime = 20 * time.Minute
)

// investigate explains the workloads that fail, and their causes. If starting is true, it also
// explains those that do not fail yet.
func (r *reader) investigate(ctx context.Context, all []*workload, starting bool) {
	suspects := filter(all, func(w *workload) bool {
		return w.Status != Failing && !w.completed && len(r.busyGroups(w)) > 0
	})
	for _, w := range suspects {
		w.unchecked = true
	}
	r.unchecked = max(len(suspects)-maxDetails, 0)
	inParallel(suspects[:len(suspects)-r.unchecked], func(w *workload) { r.checkWorkers(ctx, w) })
	if r.single || r.groups != nil {
		lost := filter(all, (*workload).lacksFailedPod)
		inParallel(lost[:min(len(lost), maxDetails)], func(w *workload) { r.recallJob(ctx, w) })
	}

	batch := filter(all, func(w *workload) bool {
		fails := w.Status == Failing && !w.abandoned
		wanted := fails || starting
		return wanted && w.finding.pod != nil
	})
	// Causes tend to fail before their consequences.
	slices.SortStableFunc(batch, func(a, b *workload) int { return a.finding.since.Compare(b.finding.since) })
	left := batch[min(len(batch), maxDetails):]
	batch = batch[:len(batch)-len(left)]
	r.readAhead(ctx, batch, func() { inParallel(all, func(w *workload) { r.quoteEvent(ctx, w, starting) }) })
	for budget := maxCauses; len(batch) > 0; {
		inParallel(batch, func(w *workload) { r.readDetails(ctx, w) })
		var causes []*workload
		for _, w := range batch {
			if c := r.link(ctx, w); c != nil && !c.investigated && len(causes) < budget {
				r.quoteEvent(ctx, c, false)
				causes = appendNew(causes, c)
			}
		}
		batch = causes
		budget -= len(causes)
	}
	r.unexplained = len(filter(left, func(w *workload) bool { return !w.investigated }))
}

// explainAbandoned explains the failed pods without an owner that an overview names. They get the
// part of maxDetails that investigate has left.
func (r *reader) explainAbandoned(ctx context.Context, all []*workload) {
	budget := maxDetails - len(filter(all, func(w *workload) bool { return w.investigated }))
	listed := map[string]int{} // by namespace
	var batch []*workload
	for _, w := range filter(all, func(w *workload) bool { return w.abandoned }) {
		listed[w.Namespace]++
		switch {
		case listed[w.Namespace] > maxListed, w.investigated, !w.Crashes:
		case len(batch) < budget:
			batch = append(batch, w)
		default:
			r.unexplained++
		}
	}
	inParallel(batch, func(w *workload) { r.explainCrash(ctx, w) })
}

// inParallel calls f for each workload, and waits.
func inParallel(all []*workload, f func(*workload)) {
	var g errgroup.Group
	g.SetLimit(parallel)
	for _, w := range all {
		g.Go(func() error {
			f(w)
			return nil
		})
	}
	_ = g.Wait() // f returns no error
}

// readDetails adds what the log, the records and the ConfigMaps say about a workload.
func (r *reader) readDetails(ctx context.Context, w *workload) {
	w.investigated = true
	f := &w.finding
	switch {
	case w.Crashes:
		r.explainCrash(ctx, w)
	case f.run != nil && f.run.Running != nil:
		r.explainWait(ctx, w)
		r.noteProbe(ctx, w)
	case f.pod != nil && f.pod.Spec.NodeName == "":
		r.quoteClaim(ctx, w)
	}
	if name := w.containerName(); name != "" {
		f.container = " (" + name + ")"
		w.Reason += f.container
		w.containerNote = "Its " + name + " fails."
	}
	if f.pod != nil && w.Status == Failing {
		r.noteConfigMaps(ctx, w)
	}
}

// containerName returns the container of the finding, such as "sidecar proxy". It returns "" if the
// pod has no other container, or if the reason already names it.
func (w *workload) containerName() string {
	f := &w.finding
	named := f.waits || isInitExit(w.explained)
	if f.run == nil || named || len(f.pod.Spec.Containers)+len(f.pod.Spec.InitContainers) < 2 {
		return ""
	}
	if f.run.Init && f.run.Restarts() {
		return "sidecar " + cli.Line(w.Container)
	}
	return "container " + cli.Line(w.Container)
}

// isInitExit reports whether a record, which can be nil, is the exit of an init container.
func isInitExit(c *v1alpha1.PodCrash) bool {
	return c != nil && c.Spec.Process.Exit != nil && c.Spec.Process.Exit.Init
}

// explainCrash sets the reason of a workload to the title of its crash. The pod has the newest log,
// but a record knows more about a signal, such as the stack of a core or what has used the memory.
// It also knows the probe or hook of a loop for which the kubelet no longer sends Events.
func (r *reader) explainCrash(ctx context.Context, w *workload) {
	f := &w.finding
	inquire := inquiry.Reader{Session: r.in(w.Namespace), Private: true}
	c := f.record
	var run inquiry.Run
	if c == nil {
		if run = inquire.Run(ctx, f.run); run.WithNode {
			w.Reason = endedWithNode
			return
		}
		switch {
		case r.findChildCrash(ctx, w, &run):
			c = w.child.Record
		case len(run.Log.Text) == 0 || crash.ExitSignal(f.run.Terminated.ExitCode).Signal > 0:
			w.endWithoutDetails = f.run
			c = r.recordOf(ctx, w, run.Log)
		case run.MayHideKill, mayHaveSnapshot(f.pod, run.Record):
			w.possibleKill = f.run
			if record := r.recordOf(ctx, w, run.Log); record != nil && namesKill(record, run.Record) {
				c = record
			}
		}
		if run.Record != nil && lastwords.Signaled(f.run.Terminated.ExitCode) {
			r.warning(ctx, w.namespace, f.pod.UID) // notes if the Events, which name a probe, are missing
		}
	}
	e := run.Explanation
	if !w.parentLog.IsBlank() { // unlike the log in a dump, it has the error of the parent
		child := explain.OfCrash(c)
		child.Complete(explain.Evidence{Log: &e.Log}) // only the log shows some causes
		e.Title = child.Title
	} else if c != nil {
		e = inquire.Crash(ctx, cluster.Record{PodCrash: c})
	}
	if e.Log.IsBlank() {
		r.noteLogError(ctx, run.LogError)
	}
	w.explained = cmp.Or(c, run.Record)
	w.title = e.Title
	if c == nil {
		r.applyHelpers(ctx, w, run.Log)
	}
	w.group = r.groupName(w)
	w.otherGroup = r.otherGroup(ctx, w, run.Record)
	probe := r.probeBefore(ctx, w, c)
	if title := cli.Line(explain.TitleAfter(probe, w.title)); f.record != nil {
		w.Reason = cli.Enclose("", w.Reason, ": ") + title
	} else if w.explained != nil {
		w.Reason = title
	}
	if probe != "" && run.Log.ByKubelet { // the last words of the core are a consequence
		e.Log = run.Log
	}
	w.quoteLog(e.Log, w.explained)
	if knowsKill := probe != "" || w.child.Killed || namesProbe(c); !knowsKill {
		w.Quotes = appendText(w.Quotes, run.OtherKills)
	}
	if f.record == nil && onlyExitCode(w.explained) {
		r.quoteComplaint(ctx, w)
	}
	w.address = addressOfEnd(w.explained, e.Log)
	if f.record != nil {
		w.address.logged = c.LastTime()
	} else {
		w.address.logged = f.run.EndTime()
	}
}

// quoteLog quotes the log of a crash with a record, which can be nil. Lines of the level INFO do
// not explain an OOM kill, so the text of an overview omits them.
func (s *State) quoteLog(log crashlog.Log, c *v1alpha1.PodCrash) {
	lines := log.Excerpt()
	lines = lines[:min(len(lines), maxQuotes)]
	killed := c != nil && crash.KindOf("", c.Status.Summary) == v1alpha1.ErrorOutOfMemory
	routine := func(l crashlog.Line) bool { return killed && entry{text: l.Text}.message().Level == logline.Info }
	first := slices.IndexFunc(lines, func(l crashlog.Line) bool { return !routine(l) })
	log.MarkOrigin(lines[max(first, 0):])
	for _, line := range lines {
		text := quote(line.Label, line.Text)
		s.Quotes = appendText(s.Quotes, text)
		if routine(line) {
			s.routine = append(s.routine, text)
		}
	}
}

// onlyExitCode reports whether a record, which can be nil, has no better reason than an exit code.
func onlyExitCode(c *v1alpha1.PodCrash) bool {
	if c == nil {
		return true
	}
	e := c.Spec.Process.Exit
	return e != nil && e.Ending == "" && e.ErrorClass == "" && crash.KindOf("", c.Status.Summary) == v1alpha1.ErrorExit
}

// explainWait quotes the log of a container that runs, but is not ready or does not end.
func (r *reader) explainWait(ctx context.Context, w *workload) {
	shown, a := addressOfWait(r.currentLog(ctx, w.finding.run), w.finding.waits, r.now)
	w.Quotes = appendText(w.Quotes, quote("log", shown))
	w.address = a
}

// currentLog returns the last lines of a container that runs.
func (r *reader) currentLog(ctx context.Context, run *podstate.Run) []entry {
	ctx, cancel := context.WithTimeout(ctx, r.DetailWait())
	defer cancel()
	text, err := r.RunLog(ctx, run, time.Time{})
	r.noteLogError(ctx, err)
	return entries(crashlog.Log{Text: text})
}

// noteLogError notes that the answer lacks a log, unless err is nil or the log no longer exists.
func (r *reader) noteLogError(ctx context.Context, err error) {
	if cli.ExitCode(ctx, err) != cli.ExitNotFound {
		r.Failed(cluster.PartLogs, err)
	}
}

// quote returns a message after its source, on one line and safe for a terminal, or "".
func quote(source, message string) string { return quoteUpTo(maxQuote, source, message) }

// quoteUpTo is like quote. A message with more than limit bytes loses its middle.
func quoteUpTo(limit int, source, message string) string {
	message = strings.Join(strings.Fields(logline.WithoutColors(message)), " ")
	return cli.Enclose(cli.Line(source)+": ", safetext.Shorten(safetext.Display(message), limit), "")
}

func appendText(texts []string, text string) []string {
	if text == "" {
		return texts
	}
	return append(texts, text)
}
