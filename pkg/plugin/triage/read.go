// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/words"
)

// reader contains what one answer has read from the API.
type reader struct {
	*cluster.Session
	// now is the time of the server after the first lists.
	now        time.Time
	namespaces map[string]*namespace
	// everywhere is true if namespaces contains all of the cluster.
	everywhere bool
	// groups are the crash groups by namespace and workload. It is nil without records.
	groups map[[2]string][]*v1alpha1.CrashGroup
	// single is true for the state of one workload, which reads no groups.
	single bool
	// dated is true if each quote of an Event has its age.
	dated bool
	// foreign contains the results of requests for Services of other namespaces.
	foreign map[[2]string]error
	// unexplained is the number of failing workloads beyond the limit of details.
	unexplained int
	// unchecked is the number of other workloads whose records are beyond that limit.
	unchecked int
}

// namespace contains the objects of a namespace.
type namespace struct {
	name      string
	workloads []*workload // sorted by name
	services  []*corev1.Service
	// knowsServices and complete are true if the Services, and all lists, could be read.
	knowsServices, complete bool

	readWarnings sync.Once
	warnings     map[types.UID]*corev1.Event // the newest of each object
}

func newReader(s *cluster.Session) *reader {
	return &reader{Session: s.ForAnswer(), namespaces: map[string]*namespace{}, foreign: map[[2]string]error{}}
}

// load lists the pods, controllers and Services of a namespace, or of all, and assesses the
// workloads. It fails only without the pods.
func (r *reader) load(ctx context.Context, scope string) error {
	l := r.Objects(scope)
	var wg sync.WaitGroup
	lists := []*list{
		start(ctx, &wg, "pods", l.Pods), start(ctx, &wg, "Services", l.Services),
		start(ctx, &wg, "Deployments", l.Deployments), start(ctx, &wg, "StatefulSets", l.StatefulSets),
		start(ctx, &wg, "DaemonSets", l.DaemonSets), start(ctx, &wg, "Jobs", l.Jobs),
	}
	wg.Wait()
	if err := lists[0].err; err != nil {
		return fmt.Errorf("list pods: %w", err)
	}
	if r.now.IsZero() {
		r.now = r.Now()
		r.everywhere = scope == ""
	}
	objects := map[string][]metav1.Object{}
	if scope != "" {
		objects[scope] = nil
	}
	complete := true
	for _, l := range lists {
		if r.Failed(l.part, l.err) {
			complete = false
			continue
		}
		for _, o := range l.objects {
			objects[o.GetNamespace()] = append(objects[o.GetNamespace()], o)
		}
	}
	for name, own := range objects {
		n := &namespace{name: name, knowsServices: lists[1].err == nil, complete: complete}
		n.add(own)
		for i, w := range n.workloads {
			if w.assess(r.now); w.cronJob != "" {
				n.workloads[i] = r.chooseJob(ctx, l, w)
			}
		}
		r.namespaces[name] = n
	}
	return nil
}

// readAhead requests the logs and the Events of some workloads at once, while it calls meanwhile.
// The session keeps the results and their errors, so requests that hang cost one wait. After such a
// wait, the reader is shortened.
func (r *reader) readAhead(ctx context.Context, workloads []*workload, meanwhile func()) {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, w := range workloads {
		switch run := w.finding.run; {
		case run == nil:
		case run.Running != nil:
			wg.Go(func() { _, _ = r.RunLog(ctx, run, time.Time{}) })
		case run.Terminated != nil && !run.Lost():
			wg.Go(func() { _, _ = r.RunLog(ctx, run, run.EndTime()) })
			wg.Go(func() { _, _ = r.PodEvents(ctx, run.Pod.Namespace, string(run.Pod.UID)) })
		}
	}
	meanwhile()
	wg.Wait()
	if deadline, _ := ctx.Deadline(); !time.Now().Before(deadline) {
		r.Session = r.WithShortTimeouts()
	}
}

// list is the result of a request for a part of an answer.
type list struct {
	part    string
	objects []metav1.Object
	err     error
}

// start returns a list that is complete when wg is done.
func start[T metav1.Object](ctx context.Context, wg *sync.WaitGroup, part string, read func(context.Context) ([]T, error)) *list {
	l := &list{part: part}
	wg.Go(func() {
		var items []T
		items, l.err = read(ctx)
		for _, o := range items {
			l.objects = append(l.objects, o)
		}
	})
	return l
}

// notes returns at most three sentences that say what the answer lacks.
func (r *reader) notes() (notes []string) {
	notes = appendText(nil, r.Unread())
	if r.unexplained > 0 {
		notes = append(notes, fmt.Sprintf("Left out the logs and links of %s. With a name, info reads them.",
			words.Count(r.unexplained, "workload")))
	}
	if r.unchecked > 0 {
		notes = append(notes, "Did not check the workers of "+words.Count(r.unchecked, "workload")+" with recent crashes.")
	}
	return notes
}
