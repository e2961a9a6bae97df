// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
)

// laterFields are the fields of crashes and dumps that servers of release 21d51f4 cannot select.
var laterFields = []string{"status.workload", "status.group", "spec.owner.kind", "spec.owner.name"}

// SplitSelector returns options that servers of release 21d51f4 accept, and a function that checks
// the rest of the field selector. An invalid selector remains, so that the server explains it.
func SplitSelector(o metav1.ListOptions) (metav1.ListOptions, func(Record) bool) {
	rest, o := splitFields(o, laterFields...)
	return o, func(r Record) bool { return rest.Matches(v1alpha1.SelectableCrashFields(r.PodCrash)) }
}

// recordPages requests pages of crashes or dumps, which have the type T. Servers of release 21d51f4
// neither name their workload and group nor select by laterFields, so recordPages does that.
type recordPages[L, T any] struct {
	*Session
	list   func(*Session) pager[L]
	items  func(L) *[]T
	record func(*T) Record
	status func(*T) (workload string, summary **v1alpha1.CrashSummary)
}

// get is a pager.
func (p recordPages[L, T]) get(ctx context.Context, o metav1.ListOptions) (L, error) {
	page, err := p.list(p.Session)(ctx, o)
	withStacks := *p.Session // which identify the groups
	withStacks.withoutStacks = false
	matches := func(Record) bool { return true }
	unknown := func(field string) bool { return strings.Contains(err.Error(), `not supported: "`+field) }
	switch {
	case apierrors.IsBadRequest(err) && slices.ContainsFunc(laterFields, unknown):
		o, matches = SplitSelector(o)
		o.Limit = max(o.Limit, pageSize) // few of the items may match
		page, err = p.list(&withStacks)(ctx, o)
	case err != nil || len(*p.items(page)) == 0:
		return page, err
	default:
		if workload, _ := p.status(&(*p.items(page))[0]); workload != "" {
			return page, nil
		}
		if p.withoutStacks {
			page, err = p.list(&withStacks)(ctx, o)
		}
	}
	var matching []T
	for _, item := range *p.items(page) {
		r := p.record(&item)
		if !matches(r) {
			continue
		}
		if _, summary := p.status(&item); p.withoutStacks {
			*summary = crash.WithoutStacks(r.Spec.Process.SignalName, *summary)
		}
		matching = append(matching, item)
	}
	*p.items(page) = matching
	return page, err
}

func (s *Session) dumpPages(namespace string) pager[*v1alpha1.CoreDumpList] {
	return recordPages[*v1alpha1.CoreDumpList, v1alpha1.CoreDump]{
		Session: s, record: RecordOf,
		list: func(s *Session) pager[*v1alpha1.CoreDumpList] {
			return pages[v1alpha1.CoreDumpList](s, namespace, "coredumps")
		},
		items: func(l *v1alpha1.CoreDumpList) *[]v1alpha1.CoreDump { return &l.Items },
		status: func(d *v1alpha1.CoreDump) (string, **v1alpha1.CrashSummary) {
			return d.Status.Workload, &d.Status.Summary
		},
	}.get
}

func (s *Session) crashPages(namespace string) pager[*v1alpha1.PodCrashList] {
	return recordPages[*v1alpha1.PodCrashList, v1alpha1.PodCrash]{
		Session: s, record: RecordOfCrash,
		list: func(s *Session) pager[*v1alpha1.PodCrashList] {
			return pages[v1alpha1.PodCrashList](s, namespace, "podcrashes")
		},
		items: func(l *v1alpha1.PodCrashList) *[]v1alpha1.PodCrash { return &l.Items },
		status: func(c *v1alpha1.PodCrash) (string, **v1alpha1.CrashSummary) {
			return c.Status.Workload, &c.Status.Summary
		},
	}.get
}

// RecordOf returns the record of a dump. It sets the kind of d, which clients of --output=json
// need, and its workload and group, which servers of release 21d51f4 omit.
func RecordOf(d *v1alpha1.CoreDump) Record {
	d.APIVersion = v1alpha1.SchemeGroupVersion.String()
	d.Kind = "CoreDump"
	if d.Status.Workload == "" {
		crashgroup.Assign(d)
	}
	return Record{PodCrash: d.PodCrash(), Dump: d}
}

// RecordOfCrash is like RecordOf.
func RecordOfCrash(c *v1alpha1.PodCrash) Record {
	c.APIVersion = v1alpha1.SchemeGroupVersion.String()
	c.Kind = "PodCrash"
	if c.Status.Workload == "" {
		crashgroup.Assign(c)
	}
	return Record{PodCrash: c}
}
