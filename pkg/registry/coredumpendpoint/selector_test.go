// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package coredumpendpoint

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/download"
	"example.io/coredump/pkg/storage"
)

var begin = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func example(rnd *rand.Rand, n int) *v1alpha1.CoreDump {
	d := &v1alpha1.CoreDump{}
	d.Name = fmt.Sprintf("web-0.app.%06d", n)
	d.Spec.ContainerName = fmt.Sprintf("c%d", rnd.IntN(3))
	d.Spec.PodUID = fmt.Sprintf("u%d", rnd.IntN(3))
	d.Spec.Process.Time = metav1.NewTime(begin.Add(time.Duration(rnd.IntN(40)) * time.Minute))
	return d
}

// The test compares the selector with a simple filter of all dumps.
func TestSelectorMatchesTheQuery(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 4000 {
		q := download.Query{Latest: rnd.IntN(5)}
		large := q.Latest > 0 && rnd.IntN(2) == 0
		size := map[*v1alpha1.CoreDump]int64{}
		if rnd.IntN(2) == 0 {
			q.Container = fmt.Sprintf("c%d", rnd.IntN(4))
		}
		if rnd.IntN(2) == 0 {
			q.UID = fmt.Sprintf("u%d", rnd.IntN(4))
		}
		if rnd.IntN(2) == 0 {
			q.Since = begin.Add(time.Duration(rnd.IntN(50)) * time.Minute)
		}
		s := newDumpSelector(q, "web-0")
		var want []*v1alpha1.CoreDump
		n := rnd.IntN(30)
		for i := range n {
			d := example(rnd, i)
			if size[d] = 1000; large {
				size[d] = rnd.Int64N(maxRecords / 2)
			}
			if err := s.add(d, size[d]); err != nil {
				t.Fatal(err)
			}
			if (q.Container == "" || d.Spec.ContainerName == q.Container) && (q.UID == "" || d.Spec.PodUID == q.UID) &&
				!d.Spec.Process.Time.Time.Before(q.Since) {
				want = append(want, d)
			}
		}
		if q.Latest > 0 {
			byTime := slices.Clone(want)
			slices.SortStableFunc(byTime, func(a,
				b *v1alpha1.CoreDump) int {
				return b.Spec.Process.Time.Compare(a.Spec.Process.Time.Time)
			})
			byTime = byTime[:min(q.Latest, len(byTime))]
			want = slices.DeleteFunc(want, func(d *v1alpha1.CoreDump) bool { return !slices.Contains(byTime, d) })
		}
		var sum int64
		for _, d := range want {
			sum += size[d]
		}
		got, err := s.selected()
		switch {
		case sum > maxRecords:
			if !apierrors.IsBadRequest(err) {
				t.Fatalf("%+v of %d, %d bytes: %v", q, n, sum, err)
			}
		case n == 0 && !errors.Is(err, storage.ErrNotFound), len(want) == 0 && err == nil:
			t.Fatalf("%+v of %d: %v", q, n, err)
		case len(want) > 0 && (err != nil || !slices.Equal(got, want)):
			t.Fatalf("%+v: selected %d, want %d: %v", q, len(got), len(want), err)
		}
	}
}

func TestSelectorLimitsTheSizeOfRecords(t *testing.T) {
	const size = 100 << 10
	rnd := rand.New(rand.NewPCG(1, 2))
	all := newDumpSelector(download.Query{}, "web-0")
	newest := newDumpSelector(download.Query{Latest: 3}, "web-0")
	var err error
	for i := range 10_000 {
		d := example(rnd, i)
		if err == nil {
			err = all.add(d, size)
		}
		if err := newest.add(d, size); err != nil {
			t.Fatal(err)
		}
		if n := max(len(all.candidates), len(newest.candidates)); n > 2*maxRecords/size+1 {
			t.Fatalf("%d records in memory", n)
		}
	}
	if !apierrors.IsBadRequest(err) {
		t.Errorf("all records: got %v, want 400", err)
	}
	if dumps, err := newest.selected(); err != nil || len(dumps) != 3 {
		t.Errorf("%d dumps, %v", len(dumps), err)
	}
}

// The latest dumps are known only after all dumps have been added.
func TestLargeRecordsOfOlderDumpsAreIgnored(t *testing.T) {
	const latest, large = 200, 400
	at := func(i int) *v1alpha1.CoreDump {
		d := example(rand.New(rand.NewPCG(1, 2)), i)
		d.Spec.Process.Time = metav1.NewTime(begin.Add(time.Duration(i) * time.Second))
		return d
	}
	for _, small := range []int{latest - 1, latest, latest + 1} {
		for name, order := range map[string]func(int) int{
			"oldest first": func(i int) int { return i },
			"newest first": func(i int) int { return large + small - 1 - i },
			"mixed":        func(i int) int { return i * 389 % (large + small) },
		} {
			s := newDumpSelector(download.Query{Latest: latest}, "web-0")
			for i := range large + small {
				n := order(i)
				size := int64(1000)
				if n < large {
					size = maxRecords - latest*1000 // at most one of these fits
				}
				if err := s.add(at(n), size); err != nil {
					t.Fatal(err)
				}
				if s.size > 2*maxRecords {
					t.Fatalf("%d bytes of records in memory", s.size)
				}
			}
			dumps, err := s.selected()
			if err != nil || len(dumps) != latest {
				t.Errorf("%d small records, %s: %d dumps, %v", small, name, len(dumps), err)
			}
		}
	}
	s := newDumpSelector(download.Query{Latest: latest}, "web-0")
	for i := range large {
		if err := s.add(at(i), maxRecords/2); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.selected(); !apierrors.IsBadRequest(err) {
		t.Errorf("latest records too large: got %v, want 400", err)
	}
}

// Records can contain any time.
func TestDumpOfTheYear0IsSelected(t *testing.T) {
	d := example(rand.New(rand.NewPCG(1, 2)), 1)
	d.Spec.Process.Time = metav1.Date(0, 5, 1, 0, 0, 0, 0, time.UTC)
	s := newDumpSelector(download.Query{}, "web-0")
	if err := s.add(d, 1000); err != nil {
		t.Fatal(err)
	}
	if dumps, err := s.selected(); err != nil || len(dumps) != 1 {
		t.Errorf("%d dumps, %v", len(dumps), err)
	}
}

func TestEchoIsNotAmongTheLatestDumps(t *testing.T) {
	child := &v1alpha1.CoreDump{}
	echo := &v1alpha1.CoreDump{}
	echo.Spec.Process = v1alpha1.Process{Echo: true, Time: metav1.NewTime(begin)}
	for latest, want := range [][]*v1alpha1.CoreDump{{child, echo}, {child}} {
		s := newDumpSelector(download.Query{Latest: latest}, "web-0")
		added := errors.Join(s.add(child, 1), s.add(echo, 1))
		if got, err := s.selected(); added != nil || err != nil || !slices.Equal(got, want) {
			t.Errorf("latest=%d selects %v, %v, %v; want %v", latest, got, added, err, want)
		}
	}
}

func TestLatestPrefersDumpsToFiles(t *testing.T) {
	core := &v1alpha1.CoreDump{}
	file := &v1alpha1.CoreDump{}
	file.Spec.Process.Time = metav1.NewTime(begin)
	file.Spec.Capture.Format = v1alpha1.FormatFile
	for latest, want := range [][]*v1alpha1.CoreDump{{core, file}, {core}, {core, file}} {
		s := newDumpSelector(download.Query{Latest: latest}, "web-0")
		added := errors.Join(s.add(core, 1), s.add(file, 1))
		if got, err := s.selected(); added != nil || err != nil || !slices.Equal(got, want) {
			t.Errorf("latest=%d selects %v, %v, %v; want %v", latest, got, added, err, want)
		}
	}
}
