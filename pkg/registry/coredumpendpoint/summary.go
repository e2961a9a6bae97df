// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package coredumpendpoint

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/listmeta"
)

// uidSpace is the name space of the UIDs of endpoints (RFC 9562, version 5). A UID is computed from
// the namespace and the name of the pod.
var uidSpace = uuid.MustParse("b2f4c6f7-6a0e-4a53-9a55-0e8f6f1d7c31")

// summary contains the totals of the dumps of one pod name.
type summary struct {
	namespace, pod string

	count, size, stored int64
	oldest, newest      time.Time
	version             int64 // newest resource version of a dump
	dumps               listmeta.RecordSet
	uids                map[string]time.Time // last crash by pod UID
	containers          map[string]*v1alpha1.ContainerDumps
}

func newSummary(namespace, pod string) *summary {
	return &summary{
		namespace: namespace, pod: pod,
		uids: map[string]time.Time{}, containers: map[string]*v1alpha1.ContainerDumps{},
	}
}

func (s *summary) add(d *v1alpha1.CoreDump) {
	at := d.Spec.Process.Time.Time
	s.count++
	s.dumps.Add(d.Name)
	s.size += d.Status.Size
	s.stored += d.Status.StoredSize
	if s.count == 1 || at.Before(s.oldest) {
		s.oldest = at
	}
	if at.After(s.newest) {
		s.newest = at
	}
	if v, err := strconv.ParseInt(d.ResourceVersion, 10, 64); err == nil {
		s.version = max(s.version, v)
	}
	if uid := d.Spec.PodUID; uid != "" && !at.Before(s.uids[uid]) {
		s.uids[uid] = at
	}
	c := s.containers[d.Spec.ContainerName]
	if c == nil {
		c = &v1alpha1.ContainerDumps{Name: d.Spec.ContainerName, Newest: &metav1.Time{}}
		s.containers[c.Name] = c
	}
	c.Count++
	c.Size += d.Status.Size
	if at.After(c.Newest.Time) {
		c.Newest.Time = at
	}
}

// Approximate sizes in bytes of JSON. The size of an endpoint does not include its lists, and the
// size of a list element does not include its strings.
const (
	endpointBytes  = 500
	uidBytes       = 10
	containerBytes = 100
)

// bytes returns the approximate size of the endpoint in bytes of JSON.
func (s *summary) bytes() int64 {
	n := endpointBytes + len(s.namespace) + len(s.pod)
	for uid := range s.uids {
		n += uidBytes + len(uid)
	}
	for name := range s.containers {
		n += containerBytes + len(name)
	}
	return int64(n)
}

// endpoint returns a new API object. The summary must contain at least one dump.
func (s *summary) endpoint() *v1alpha1.CoreDumpEndpoint {
	// The fingerprint changes the version if a dump is deleted.
	version := listmeta.ResourceVersion(time.Unix(0, s.version), s.dumps.Fingerprint())
	e := &v1alpha1.CoreDumpEndpoint{
		Namespace:         s.namespace,
		Name:              s.pod,
		UID:               types.UID(uuid.NewSHA1(uidSpace, []byte(s.namespace+"/"+s.pod)).String()),
		ResourceVersion:   version,
		CreationTimestamp: metav1.NewTime(s.oldest),
		Status: v1alpha1.CoreDumpEndpointStatus{
			PodUIDs:    uidsOf(s.uids),
			Count:      s.count,
			Size:       s.size,
			StoredSize: s.stored,
			Newest:     &metav1.Time{Time: s.newest},
		},
	}
	for _, name := range slices.Sorted(maps.Keys(s.containers)) {
		e.Status.Containers = append(e.Status.Containers, *s.containers[name])
	}
	return e
}

// uidsOf returns the pod UIDs, sorted by their last crash, most recent first.
func uidsOf(lastCrash map[string]time.Time) []string {
	return slices.SortedFunc(maps.Keys(lastCrash), func(a, b string) int {
		return cmp.Or(lastCrash[b].Compare(lastCrash[a]), cmp.Compare(a, b))
	})
}

// summarize yields a summary for each pod name. The dumps of a pod name must be adjacent.
func summarize(dumps iter.Seq2[*v1alpha1.CoreDump, error]) iter.Seq2[*summary, error] {
	return func(yield func(*summary, error) bool) {
		var s *summary
		for d, err := range dumps {
			if err != nil {
				yield(nil, err)
				return
			}
			if s != nil && (s.namespace != d.Namespace || s.pod != d.Spec.PodName) {
				if !yield(s, nil) {
					return
				}
				s = nil
			}
			if s == nil {
				s = newSummary(d.Namespace, d.Spec.PodName)
			}
			s.add(d)
		}
		if s != nil {
			yield(s, nil)
		}
	}
}
