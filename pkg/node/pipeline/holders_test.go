// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/test/required"
)

// searchNode is a node with a script in place of corestack.
type searchNode struct {
	*fixture
	search *HolderSearch
}

const printHolders = `printf '{"objectBytes":9,"variables":[{"name":"Shop.CACHE\\n","type":"HashMap","bytes":8}]}'`

var (
	foundHolders = &v1alpha1.JavaDump{ObjectBytes: 9, Variables: []v1alpha1.HeapVariable{{Name: `Shop.CACHE\n`, Type: "HashMap", Bytes: 8}}}
	gaveUp       = &v1alpha1.JavaDump{Incomplete: true}
)

func newSearchNode(t *testing.T, script string) *searchNode {
	t.Helper()
	required.Programs(t, "sh")
	s := &HolderSearch{Program: filepath.Join(t.TempDir(), "corestack")}
	must(t, os.WriteFile(s.Program, []byte("#!/bin/sh\necho $1 >>$0.runs\n"+script+"\n"), 0o755))
	return &searchNode{newFixture(t, func(o *testOptions) { o.Holders = s }), s}
}

func (n *searchNode) runs() int {
	runs, _ := os.ReadFile(n.search.Program + ".runs") // absent before the first run
	return strings.Count(string(runs), "--hprof")
}

// add adds a dump from an emptyDir, and returns it.
func (n *searchNode) add(t *testing.T, format v1alpha1.DumpFormat, truncated spool.Reason) upload.Dump {
	t.Helper()
	n.pid++
	m := &spool.Meta{
		Mode: "file", HostPID: n.pid, CrashTime: time.Now().UnixNano(), Verified: true, Snapshot: true,
		Collected: &spool.Collected{PodUID: podUID, Volume: "dumps", File: "a.hprof", Format: string(format)},
	}
	w, err := n.spool.Create(spool.NewName(m))
	must(t, err)
	must(t, errors.Join(w.WriteMeta(m), w.WriteFile(spool.CoreFile, []byte("JAVA")), checkout().Save(w.Entry),
		w.Finish(spool.Outcome{Size: 4, Answered: true, Truncated: truncated})))
	n.scanOnce(t)
	for _, d := range n.offered {
		if d.ID() == w.Name() {
			return d
		}
	}
	t.Fatalf("%s was not offered", w.Name())
	return nil
}

// attempt makes the search of an upload that fails afterwards.
func attempt(ctx context.Context, t *testing.T, d upload.Dump) *v1alpha1.JavaDump {
	t.Helper()
	o, err := d.Open()
	if err != nil {
		t.Errorf("Open() = %v, want the dump", err)
		return nil
	}
	defer o.File.Close()
	if o.FindHeap == nil {
		return nil
	}
	if heap := o.FindHeap(ctx); heap != nil {
		return heap.Heap.JavaDump
	}
	return nil
}

func TestHeapDumpIsSearchedOnceForBothRecords(t *testing.T) {
	for script, want := range map[string]*v1alpha1.JavaDump{printHolders: foundHolders, "exit 1": gaveUp, "echo nonsense": gaveUp} {
		n := newSearchNode(t, script)
		d := n.add(t, v1alpha1.FormatHPROF, "")
		for range 2 {
			if got := attempt(t.Context(), t, d); !reflect.DeepEqual(got, want) || n.runs() != 1 {
				t.Errorf("%s: the result is %+v after %d runs, want %+v after one", script, got, n.runs(), want)
			}
		}
		o, err := d.Open()
		must(t, err)
		must(t, errors.Join(n.recorder.Finish(t.Context()), o.File.Remove(), o.File.Close(), n.recorder.Finish(t.Context())))
		if s := n.store.last.Status.Summary; s == nil || !reflect.DeepEqual(s.Heap.JavaDump, want) {
			t.Errorf("%s: the crash record has the summary %+v, want %+v", script, s, want)
		}
	}
}

func TestOnlyOneSearchRunsAndNoneIsRepeatedAfterAKill(t *testing.T) {
	n := newSearchNode(t, "exec /bin/sleep 600")
	first := n.add(t, v1alpha1.FormatHPROF, "")
	second := n.add(t, v1alpha1.FormatHPROF, "")
	ctx, shutDown := context.WithCancel(t.Context())
	result := make(chan *v1alpha1.JavaDump)
	go func() { result <- attempt(ctx, t, first) }()
	for n.runs() == 0 {
		time.Sleep(time.Millisecond)
	}
	limited, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if got := attempt(limited, t, second); got != nil || limited.Err() == nil {
		t.Errorf("during another search, the result is %+v (%v), want none at the end of its time", got, limited.Err())
	}
	// The entry is now as a killed node handler leaves it.
	if got := attempt(t.Context(), t, first); !reflect.DeepEqual(got, gaveUp) {
		t.Errorf("after a kill, the result is %+v, want %+v", got, gaveUp)
	}
	shutDown()
	if got := <-result; !reflect.DeepEqual(got, gaveUp) {
		t.Errorf("at a shutdown, the result is %+v, want %+v", got, gaveUp)
	}
	if got := attempt(ctx, t, second); got != nil || n.runs() != 1 {
		t.Errorf("after the shutdown, the result is %+v after %d runs, want none after one", got, n.runs())
	}
}

func TestDumpsOfReplicasAreAllSearched(t *testing.T) {
	n := newSearchNode(t, "/bin/mkdir $0.lock && /bin/rmdir $0.lock && "+printHolders)
	var uploads sync.WaitGroup
	for _, d := range []upload.Dump{n.add(t, v1alpha1.FormatHPROF, ""), n.add(t, v1alpha1.FormatHPROF, ""), n.add(t, v1alpha1.FormatHPROF, "")} {
		uploads.Go(func() {
			if got := attempt(t.Context(), t, d); !reflect.DeepEqual(got, foundHolders) {
				t.Errorf("the result for %s is %+v, want %+v", d.ID(), got, foundHolders)
			}
		})
	}
	uploads.Wait()
}

func TestDumpsThatAreNotSearched(t *testing.T) {
	for name, add := range map[string]func(*searchNode) upload.Dump{
		"truncated":      func(n *searchNode) upload.Dump { return n.add(t, v1alpha1.FormatHPROF, spool.ReasonUnfinished) },
		"another format": func(n *searchNode) upload.Dump { return n.add(t, v1alpha1.FormatHeapSnapshot, "") },
		"little space": func(n *searchNode) upload.Dump {
			n.search.Quota.MinFreeBytes = math.MaxInt64 / 2
			return n.add(t, v1alpha1.FormatHPROF, "")
		},
		"turned off": func(n *searchNode) upload.Dump {
			n.restart(t)
			return n.add(t, v1alpha1.FormatHPROF, "")
		},
	} {
		n := newSearchNode(t, printHolders)
		if got := attempt(t.Context(), t, add(n)); got != nil || n.runs() != 0 {
			t.Errorf("%s: the result is %+v after %d runs, want no search", name, got, n.runs())
		}
	}
}
