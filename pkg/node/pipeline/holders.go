// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
)

// searchTimeout limits the search in one heap dump with its wait for other searches, and so the
// delay of its record.
const searchTimeout = 3 * time.Minute

// HolderSearch lets corestack find the fields that hold the memory in heap dumps of Java. It
// searches one dump at a time, and the others wait in order. It is safe for concurrent use.
type HolderSearch struct {
	// Program is the path of corestack.
	Program string
	// Quota is that of the spool.
	Quota spool.Quota

	// running has an element until corestack has ended. It is independent of publish.Tracer, so
	// that no crash waits for a search.
	running chan struct{}
	create  sync.Once
}

// acquire blocks until no other search runs. It returns false if ctx ends first.
func (s *HolderSearch) acquire(ctx context.Context) bool {
	s.create.Do(func() { s.running = make(chan struct{}, 1) })
	select {
	case s.running <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s *HolderSearch) release() { <-s.running }

// applies reports whether a dump is a complete HPROF from an emptyDir. s can be nil.
func (s *HolderSearch) applies(c *publish.Crash) bool {
	from := c.Meta.Collected
	return s != nil && from != nil && from.Format == string(v1alpha1.FormatHPROF) && c.Outcome != nil && c.Outcome.Truncated == ""
}

// find searches a dump of size bytes, for upload.Opened.FindHeap. It also sets the Heap of its
// crash, so that the crash record has the same result.
func (s *HolderSearch) find(ctx context.Context, f *file, size int64) *v1alpha1.HeapProfile {
	c := f.crash
	if c.Heap != nil || ctx.Err() != nil {
		return c.Heap
	}
	log := klog.FromContext(ctx)
	skip := func(reason string) *v1alpha1.HeapProfile {
		log.Info("[coredump] Storing heap dump without a search for its holders", "reason", reason)
		return nil
	}
	// The dump keeps its space during the search, and the next one must still fit.
	if free, err := f.opts.Spool.FreeSpace(s.Quota); err != nil || free.Bytes < size {
		return skip("the spool has less free space than the dump needs")
	}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	if !s.acquire(ctx) {
		return skip("another search still runs")
	}
	// This result remains if the search fails, or if the node handler is killed during it.
	c.Heap = javaHeap(&stacktrace.JavaDump{Incomplete: true})
	if err := c.SaveHeap(f.entry); err != nil {
		s.release()
		c.Heap = nil
		return skip(err.Error())
	}
	start := time.Now()
	result, err := s.run(ctx, f.core)
	if err != nil {
		log.Error(err, "[coredump] Failed to find the holders in a heap dump; storing it without them")
		return c.Heap
	}
	log.Info("[coredump] Searched heap dump for its holders", "bytes", size, "duration", time.Since(start).Round(time.Millisecond))
	c.Heap = javaHeap(result)
	if err := c.SaveHeap(f.entry); err != nil {
		log.Error(err, "[coredump] Failed to save the holders of a heap dump; they are lost if its upload fails")
	}
	return c.Heap
}

// run runs corestack, and calls release when it has ended.
func (s *HolderSearch) run(ctx context.Context, dump *os.File) (*stacktrace.JavaDump, error) {
	out, err := corestack.Run(ctx, s.Program, corestack.Source{Core: dump, HPROF: true}, s.release)
	if err != nil {
		return nil, fmt.Errorf("run corestack: %w", err)
	}
	// Three holders need less than 4 KiB. More would only cost memory.
	const maxOutput = 64 << 10
	result := &stacktrace.JavaDump{}
	if err := json.Unmarshal(out[:min(len(out), maxOutput)], result); err != nil {
		return nil, fmt.Errorf("decode the output of corestack: %w", err)
	}
	return result, nil
}

func javaHeap(d *stacktrace.JavaDump) *v1alpha1.HeapProfile {
	return crash.HeapProfile(&stacktrace.Heap{Language: stacktrace.Java, JavaDump: d})
}
