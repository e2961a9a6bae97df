// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package coredumpendpoint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/registry/download"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/bytesize"
)

const (
	// maxNames is the maximum number of names in an error message.
	maxNames = 20
	// maxRecords is the maximum size of the records of a download in bytes. They remain in memory
	// until the download ends. Most records have a few KiB, but a pod can have records of 100 KiB,
	// and 10,000 of these would need 1 GiB.
	maxRecords = 16 << 20
)

// dumpSelector selects the dumps of a pod for a download. It keeps only dumps that can still match
// the query. The dumps can be added in any order.
type dumpSelector struct {
	query download.Query
	pod   string
	// all, ofContainer and ofUID summarize the dumps that match no condition, the container, and
	// both the container and the UID. Error messages use them.
	all, ofContainer, ofUID *summary
	candidates              []candidate
	size                    int64 // of the records of the candidates, in bytes
	// dropped is the newest candidate that was dropped only because of maxRecords. Older ones
	// cannot be selected. It is nil if there is none.
	dropped *candidate
}

// candidate is a dump that can be among the latest dumps of a query.
type candidate struct {
	dump  *v1alpha1.CoreDump
	size  int64 // of the record in bytes
	index int64 // order in which the dumps were added
}

// newestFirst compares the times of candidates. If they are equal, the one that was added first is
// first. Cores and heap dumps precede all other files.
func newestFirst(a, b candidate) int {
	return cmp.Or(crash.FilesLast(&a.dump.Spec, &b.dump.Spec), b.dump.Spec.Process.Time.Compare(a.dump.Spec.Process.Time.Time), cmp.Compare(a.index, b.index))
}

func newDumpSelector(q download.Query, pod string) *dumpSelector {
	return &dumpSelector{
		query: q, pod: pod,
		all: newSummary("", pod), ofContainer: newSummary("", pod), ofUID: newSummary("", pod),
	}
}

// add adds a dump. size is the size of its record in bytes. All errors are Status errors.
func (s *dumpSelector) add(d *v1alpha1.CoreDump, size int64) error {
	q := s.query
	if q.Latest > 0 && d.Spec.Process.Echo { // it would hide the dump of the child
		return nil
	}
	s.all.add(d)
	if q.Container != "" && d.Spec.ContainerName != q.Container {
		return nil
	}
	s.ofContainer.add(d)
	if q.UID != "" && d.Spec.PodUID != q.UID {
		return nil
	}
	s.ofUID.add(d)
	if d.Spec.Process.Time.Time.Before(q.Since) && !q.Since.IsZero() { // records can contain the year 0
		return nil
	}
	c := candidate{d, size, s.all.count}
	if s.dropped != nil && newestFirst(c, *s.dropped) > 0 {
		return nil
	}
	s.candidates = append(s.candidates, c)
	s.size += size
	switch {
	case q.Latest == 0 && s.size > maxRecords:
		return errRecordsTooLarge()
	case q.Latest > 0 && (len(s.candidates) > 2*q.Latest || s.size > 2*maxRecords):
		s.trim()
	}
	return nil
}

// trim keeps the latest candidates, as many as the query selects and maxRecords allows.
func (s *dumpSelector) trim() {
	slices.SortFunc(s.candidates, newestFirst)
	s.size = 0
	for i, c := range s.candidates {
		if i == s.query.Latest || s.size+c.size > maxRecords {
			if i < s.query.Latest {
				s.dropped = &c
			}
			clear(s.candidates[i:]) // releases the records
			s.candidates = s.candidates[:i]
			return
		}
		s.size += c.size
	}
}

// selected returns the selected dumps, at least one, in the order in which they were added. It must
// be called after all dumps have been added. If no dump matches, the error lists the available
// dumps.
func (s *dumpSelector) selected() ([]*v1alpha1.CoreDump, error) {
	q := s.query
	if q.Latest > 0 {
		s.trim()
	}
	switch {
	case s.all.count == 0:
		return nil, storage.ErrNotFound
	case s.ofContainer.count == 0:
		return nil, errNoDumps(s.pod, "container %q of pod %q has no core dumps; containers with core dumps: %s",
			q.Container, s.pod, joinNames(slices.Sorted(maps.Keys(s.all.containers))))
	case s.ofUID.count == 0:
		return nil, errNoDumps(s.pod, "pod %q with UID %s has no core dumps; UIDs with core dumps: %s",
			s.pod, q.UID, joinNames(uidsOf(s.ofContainer.uids)))
	case s.dropped != nil && len(s.candidates) < q.Latest:
		return nil, errRecordsTooLarge()
	case len(s.candidates) == 0:
		return nil, errNoDumps(s.pod, "pod %q has no core dumps since %s; the newest is from %s",
			s.pod, q.Since.UTC().Format(time.RFC3339), s.ofUID.newest.UTC().Format(time.RFC3339))
	}
	slices.SortFunc(s.candidates, func(a, b candidate) int { return cmp.Compare(a.index, b.index) })
	dumps := make([]*v1alpha1.CoreDump, 0, len(s.candidates))
	for _, c := range s.candidates {
		dumps = append(dumps, c.dump)
	}
	return dumps, nil
}

func errRecordsTooLarge() error {
	return apierrors.NewBadRequest(fmt.Sprintf(
		"the metadata of the selected core dumps is larger than %s, usually because of large pod labels; "+
			"select fewer dumps with container, uid, since or latest", bytesize.Phrase(maxRecords)))
}

func errNoDumps(pod, format string, args ...any) error {
	return apistatus.NotFound(resource, pod, fmt.Sprintf(format, args...))
}

// joinNames returns the first maxNames names as text. The names are untrusted.
func joinNames(names []string) string {
	if len(names) == 0 {
		return "unknown"
	}
	var shown []string
	for _, name := range names[:min(len(names), maxNames)] {
		shown = append(shown, table.Text(name))
	}
	if n := len(names) - maxNames; n > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), n)
	}
	return strings.Join(shown, ", ")
}
