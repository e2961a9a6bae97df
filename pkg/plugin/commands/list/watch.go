// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package list

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/duration"
)

// watcher executes the command list with --watch.
type watcher struct {
	*lister
	printed printed
	cutoff  cutoff
}

// watchCrashes prints the list, and then new crashes until ctx ends. It prints a crash again when
// its core has been uploaded, or turns out to be missing. After the end of a watch, it lists the
// crashes again. If the server has no watches, it thereby polls. It fails if there are too many
// records to watch, because polls would cost the server even more.
func (l *lister) watchCrashes(ctx context.Context) error {
	w := &watcher{lister: l, printed: printed{}}
	return l.repeat(ctx, func() (listErr, fatal error) {
		events, watchErr := l.startWatch(ctx, l.target.Options()) // before the list, so that no crash is missed
		if watchErr == nil {
			defer events.Stop()
		}
		if listErr, fatal := w.printList(ctx); listErr != nil || fatal != nil {
			return listErr, fatal
		}
		if watchErr != nil {
			return nil, refusal(watchErr)
		}
		return nil, w.printEvents(ctx, events)
	})
}

// printList prints the crashes of a list that are new. Only the first list can be cut, because any
// number of crashes can arrive between two watches.
func (w *watcher) printList(ctx context.Context) (listErr, fatal error) {
	records, cut, err := w.list(ctx)
	if err != nil {
		return err, nil
	}
	w.all = true
	records = slices.DeleteFunc(records, w.cutoff.leftOut)
	if cut {
		w.cutoff = cutoffOf(records)
		w.firstWithoutDump = duration.Later(w.firstWithoutDump, w.cutoff.oldest.Add(-cluster.RecordSpan))
		defer w.noteMore(len(records))
	}
	fatal = w.printNew(ctx, records...)
	return w.reportGaps(), fatal
}

// printEvents prints crashes until a watch ends.
func (w *watcher) printEvents(ctx context.Context, events watch.Interface) error {
	for event := range events.ResultChan() {
		if event.Type == watch.Error {
			return refusal(apierrors.FromObject(event.Object))
		}
		r, ok := changed(event)
		if !ok {
			continue
		}
		unlisted := w.printed[keyOf(r)] == "" && !r.Spec.Process.Time.After(duration.Later(w.cutoff.oldest, w.firstWithoutDump))
		if unlisted && event.Type == watch.Modified && r.Status.Core.State != v1alpha1.CoreStored {
			continue // gc has removed a part of an old crash
		}
		if err := w.printNew(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func (w *watcher) printNew(ctx context.Context, records ...cluster.Record) error {
	return w.print(ctx, slices.DeleteFunc(records, func(r cluster.Record) bool { return w.tooOld(r) || !w.printed.add(r) }))
}

// refusal returns the error of a watch if the next one would fail too, and otherwise nil.
func refusal(err error) error {
	if apierrors.IsRequestEntityTooLargeError(err) {
		return fmt.Errorf("watch crashes: %w", err)
	}
	return nil
}

// repeat calls round, and with --watch calls it again until ctx ends. After the first round, it
// continues if the list fails, because the server may return.
func (l *lister) repeat(ctx context.Context, round func() (listErr, fatal error)) error {
	for first := true; ; first = false {
		listErr, fatal := round()
		switch {
		case l.watch && ctx.Err() != nil:
			return nil
		case !l.watch || fatal != nil || listErr != nil && first:
			return cmp.Or(listErr, fatal)
		case listErr != nil:
			fmt.Fprintf(l.App.ErrOut, "retrying: %s\n", cli.Message(listErr))
		}
		select {
		case <-time.After(l.App.PollInterval):
		case <-ctx.Done():
			return nil
		}
	}
}

// startWatch returns the changes from now on.
func (l *lister) startWatch(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
	o.SendInitialEvents = new(false)
	o.ResourceVersionMatch = metav1.ResourceVersionMatchNotOlderThan
	return l.WatchCrashes(ctx, l.namespace, o)
}

// changed returns the crash of an event, unless it was deleted.
func changed(event watch.Event) (r cluster.Record, ok bool) {
	if event.Type != watch.Added && event.Type != watch.Modified {
		return cluster.Record{}, false
	}
	switch object := event.Object.(type) {
	case *v1alpha1.PodCrash:
		return cluster.RecordOfCrash(object), true
	case *v1alpha1.CoreDump:
		return cluster.RecordOf(object), true
	}
	return cluster.Record{}, false
}

// printed contains the state of the core with which --watch has printed each crash.
type printed map[string]v1alpha1.CoreState

func keyOf(r cluster.Record) string { return r.Namespace + "/" + r.Name }

// add reports whether a crash needs a row: it is new, or the upload of its core has ended. Other
// changes only mean that gc has removed a part of the crash.
func (p printed) add(r cluster.Record) bool {
	before, known := p[keyOf(r)]
	state := r.Status.Core.State
	uploadEnded := before == v1alpha1.CorePending || state == v1alpha1.CoreStored
	progress := state != before && uploadEnded
	if known && !progress {
		return false
	}
	p[keyOf(r)] = state
	return true
}

// cutoff describes the records that a list of the newest ones has left out. The zero value stands
// for a complete list.
type cutoff struct {
	oldest     time.Time // of the listed crashes
	lastStored int64
}

// cutoffOf requires at least one record.
func cutoffOf(newest []cluster.Record) cutoff {
	c := cutoff{oldest: newest[len(newest)-1].Spec.Process.Time.Time}
	for _, r := range newest {
		c.lastStored = max(c.lastStored, stored(r))
	}
	return c
}

// leftOut reports whether a record of a later list is old, and was already stored at the first one.
// A node can store an old crash at any time.
func (c cutoff) leftOut(r cluster.Record) bool {
	return !r.Spec.Process.Time.After(c.oldest) && stored(r) < c.lastStored
}

// stored returns when a listed record was stored, or 0; see storage.Object.ResourceVersion. It
// omits the last digits of the version, which depend on the state of the core.
func stored(r cluster.Record) int64 {
	version := r.ResourceVersion
	if r.Dump != nil {
		version = r.Dump.ResourceVersion
	}
	n, _ := strconv.ParseInt(version, 10, 64)
	return n / storage.VersionUnit
}
