// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package now

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/pager"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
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
	// foreign contains the results of requests for Services of other namespaces.
	foreign map[[2]string]error
	// unexplained is the number of failing workloads beyond the limit of details.
	unexplained int
	// unchecked is the number of other workloads whose records are beyond that limit.
	unchecked int

	mu     sync.Mutex
	unread map[string]string // why a part of the answer is missing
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
	return &reader{Session: s, namespaces: map[string]*namespace{}, foreign: map[[2]string]error{}, unread: map[string]string{}}
}

// load lists the pods, controllers and Services of a namespace, or of all, and assesses the
// workloads. It fails only without the pods.
func (r *reader) load(ctx context.Context, scope string) error {
	apps := r.Core.AppsV1()
	lists := []struct {
		part    string
		page    pager.ListPageFunc
		objects []metav1.Object
		err     error
	}{
		{part: "pods", page: pages(r.Core.CoreV1().Pods(scope).List)},
		{part: "Services", page: pages(r.Core.CoreV1().Services(scope).List)},
		{part: "Deployments", page: pages(apps.Deployments(scope).List)},
		{part: "StatefulSets", page: pages(apps.StatefulSets(scope).List)},
		{part: "DaemonSets", page: pages(apps.DaemonSets(scope).List)},
		{part: "Jobs", page: pages(r.Core.BatchV1().Jobs(scope).List)},
	}
	var wg sync.WaitGroup
	for i := range lists {
		l := &lists[i]
		wg.Go(func() {
			l.err = each(ctx, l.page, "", func(o metav1.Object) { l.objects = append(l.objects, o) })
		})
	}
	wg.Wait()
	if err := lists[0].err; err != nil {
		return fmt.Errorf("list pods: %w", err)
	}
	if r.now.IsZero() {
		r.now = r.ServerTime()
		r.everywhere = scope == ""
	}
	objects := map[string][]metav1.Object{}
	if scope != "" {
		objects[scope] = nil
	}
	complete := true
	for _, l := range lists {
		if r.failed(l.part, l.err) {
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
		for _, w := range n.workloads {
			w.assess(r.now)
		}
		r.namespaces[name] = n
	}
	return nil
}

// pages adapts the method List of a client.
func pages[L runtime.Object](list func(context.Context, metav1.ListOptions) (L, error)) pager.ListPageFunc {
	return func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return list(ctx, o) }
}

// each calls f for the objects of a list with a field selector, without their largest metadata.
func each(ctx context.Context, page pager.ListPageFunc, selector string, f func(metav1.Object)) error {
	p := pager.New(page)
	p.PageBufferSize = 1
	return p.EachListItem(ctx, metav1.ListOptions{FieldSelector: selector}, func(item runtime.Object) error {
		if o, ok := item.(metav1.Object); ok {
			o.SetManagedFields(nil)
			o.SetAnnotations(nil)
			f(o)
		}
		return nil
	})
}

// warning returns the newest Warning Event of an object, or nil. The server reads all Events of a
// namespace for any selector, so one request serves all its objects.
func (r *reader) warning(ctx context.Context, n *namespace, uid types.UID) *corev1.Event {
	n.readWarnings.Do(func() {
		ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
		defer cancel()
		n.warnings = map[types.UID]*corev1.Event{}
		r.failed("Events", each(ctx, pages(r.Core.CoreV1().Events(n.name).List), "type=Warning", func(o metav1.Object) {
			if e, ok := o.(*corev1.Event); ok && !slices.Contains(harmlessWarnings, e.Reason) {
				if old := n.warnings[e.InvolvedObject.UID]; old == nil || !lastSeen(e).Before(lastSeen(old)) {
					n.warnings[e.InvolvedObject.UID] = e
				}
			}
		}))
	})
	return n.warnings[uid]
}

// harmlessWarnings are the reasons of Events that the kubelet repeats for healthy pods too.
var harmlessWarnings = []string{"DNSConfigForming", "MissingClusterDNS"}

// lastSeen returns the time of the last occurrence of an Event of either API.
func lastSeen(e *corev1.Event) time.Time {
	times := []time.Time{e.LastTimestamp.Time, e.EventTime.Time}
	if e.Series != nil {
		times = append(times, e.Series.LastObservedTime.Time)
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// failed reports whether a request has failed, and notes the part of the answer that is missing.
func (r *reader) failed(part string, err error) bool {
	if err == nil {
		return false
	}
	why := "the request failed"
	if apierrors.IsForbidden(err) || cli.ExitCode(context.Background(), err) == cli.ExitForbidden {
		why = "no permission"
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unread[part] = why
	return true
}

// notes returns at most three sentences that say what the answer lacks.
func (r *reader) notes() (notes []string) {
	parts := map[string][]string{}
	for _, part := range cli.SortedKeys(r.unread) {
		parts[r.unread[part]] = append(parts[r.unread[part]], part)
	}
	var reasons []string
	for _, why := range cli.SortedKeys(parts) {
		reasons = append(reasons, strings.Join(parts[why], ", ")+" ("+why+")")
	}
	if reasons != nil {
		notes = append(notes, "Could not read: "+strings.Join(reasons, "; ")+".")
	}
	if r.unexplained > 0 {
		notes = append(notes, fmt.Sprintf("Left out the logs and links of %s. With a name, info reads them.",
			words.Count(r.unexplained, "workload")))
	}
	if r.unchecked > 0 {
		notes = append(notes, "Did not check the workers of "+words.Count(r.unchecked, "workload")+" with recent crashes.")
	}
	return notes
}
