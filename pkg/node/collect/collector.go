// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package collect moves the heap dumps and cores from the emptyDir volumes of pods to the spool.
// From there, package decide treats them like other dumps.
//
// A Collector runs one goroutine for each pod with the annotation collect-volume, so no volume
// delays another one. It polls, because fsnotify does not report that a file is closed. A file is
// removed only after its entry is on the disk, or if it is the surplus of a crash loop; see
// loops.go.
package collect

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

const (
	// podInterval is the pause between two looks at the pods. A new pod needs longer to start and
	// to lose its volumes.
	podInterval = time.Second
	// scanPause is the pause after the scan of a volume, which each of its files extends by
	// pausePerFile. The kubelet removes a volume about a second after the end of its pod, or later.
	scanPause, pausePerFile = 250 * time.Millisecond, 2 * time.Millisecond
	// missingTime is the time for which the volume of a running pod must be unreadable before that
	// is reported, because the status of a pod can be late.
	missingTime = 30 * time.Second
)

// Pods describes the pods of the node. It is implemented by identity.Sources.
type Pods interface {
	VolumeRequests() (requests []identity.VolumeRequest, listed bool)
	VolumeRun(ctx context.Context, r *identity.VolumeRequest, at time.Time) identity.RunStart
	VolumeWriter(ctx context.Context, r *identity.VolumeRequest, at time.Time) (identity.Container, error)
}

// Reporter creates Events. It is implemented by reporting.Reporter.
type Reporter interface {
	InvalidSettings(ctx context.Context, c identity.Container, settings []admission.InvalidSetting)
	FileRefused(ctx context.Context, c *publish.Crash, replaceable bool)
}

// Collector collects the dumps of all pods. Set all fields before Run.
type Collector struct {
	// Dir is the directory "pods" of the kubelet. If it is empty, pods only get an Event.
	Dir string
	// Settle is dumpdir.Options.Settle.
	Settle   time.Duration
	Config   *capture.Config
	Node     identity.Node
	Pods     Pods
	Spool    *spool.Spool
	Admitter *admission.Admitter
	Reporter Reporter
	// LacksCores reports whether the kernel passes no crashes to the node handler. Otherwise a core
	// in a volume is a second dump of a process, and no further crash.
	LacksCores func() bool
	// RecordsExits is true if a container that fails without a core gets a record.
	RecordsExits bool
	// Collected is called after each new entry. It must not block.
	Collected func()

	started time.Time
	watched sync.Map // *watch by the UID of its pod
}

// watch is the work for one pod.
type watch struct {
	// request is the newest request of the pod, or nil after the pod is deleted or names another
	// volume.
	request atomic.Pointer[identity.VolumeRequest]
	// idle is the beginning of the last scan that has left no core open, in Unix nanoseconds.
	idle atomic.Int64

	// Only the goroutine of the pod uses the other fields.
	volume  *dumpdir.Volume
	history *history
}

// Run collects dumps until ctx ends.
func (c *Collector) Run(ctx context.Context) {
	var workers sync.WaitGroup
	defer workers.Wait()
	c.started = time.Now()
	previous := map[string]*watch{}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		current := map[string]*watch{}
		requests, listed := c.Pods.VolumeRequests()
		for _, r := range requests {
			key := r.Pod.PodUID + "/" + r.Volume + "/" + r.Problem
			w := previous[key]
			if w == nil {
				w = &watch{}
				w.request.Store(&r)
				if _, busy := c.watched.LoadOrStore(r.Pod.PodUID, w); busy {
					continue // with the earlier volume of the pod
				}
				workers.Go(func() { defer c.watched.Delete(r.Pod.PodUID); c.watch(ctx, w, &r) })
			}
			w.request.Store(&r)
			current[key] = w
			delete(previous, key)
		}
		for _, w := range previous {
			w.request.Store(nil)
		}
		previous = current
		if listed {
			removeHistories(c.Spool, requests)
		}
	}, podInterval)
}

// Collecting reports whether a core that a pod has written before a time can still reach the spool.
func (c *Collector) Collecting(podUID string, before time.Time) bool {
	if w, watched := c.watched.Load(podUID); watched {
		return w.(*watch).idle.Load() < before.UnixNano()
	}
	// A container can end before Run has seen its pod, or before the API server has listed the
	// pods.
	requests, listed := c.Pods.VolumeRequests()
	valid := func(r identity.VolumeRequest) bool { return r.Pod.PodUID == podUID && r.Problem == "" }
	possible := !listed || slices.ContainsFunc(requests, valid)
	return c.Dir != "" && possible
}

// watch collects the dumps of a pod until its request has ended and no dump is open, or ctx ends.
func (c *Collector) watch(ctx context.Context, w *watch, r *identity.VolumeRequest) {
	reported := map[string]bool{}
	report := func(problem string) {
		if !reported[problem] {
			reported[problem] = true
			setting := admission.InvalidSetting{Where: admission.OnPod, Key: coredump.CollectVolumeAnnotation, Problem: problem, First: true}
			c.Reporter.InvalidSettings(ctx, r.Pod, []admission.InvalidSetting{setting})
		}
	}
	switch {
	case r.Problem != "":
		report(r.Problem)
		return
	case c.Dir == "":
		report("this node collects no volumes: an administrator must set the Helm value capture.collectVolumes=true")
		return
	}
	// See GetPodVolumeDir in k8s.io/kubernetes/pkg/kubelet. The API validates both names.
	v := &dumpdir.Volume{Path: filepath.Join(c.Dir, r.Pod.PodUID, "volumes", "kubernetes.io~empty-dir", r.Volume), Settle: c.Settle}
	defer v.Close()
	w.volume = v
	w.history = loadHistory(historyFile(c.Spool, r.Pod.PodUID), c.started)
	lastFine := time.Now()
	for ctx.Err() == nil {
		began := time.Now()
		files := 0
		newest := w.request.Load()
		if newest != nil {
			r = newest
			var err error
			if files, err = v.Scan(r.Pod.Annotations[podcopy.Annotation]); err == nil || !r.Running {
				lastFine = began
			} else if began.Sub(lastFine) > missingTime {
				report(fmt.Sprintf("this node cannot read the volume: an administrator must check the Helm value capture.kubeletDir (%v)", err))
			}
		}
		if files >= dumpdir.MaxVolumeFiles {
			report(fmt.Sprintf("the node reads only %d files of the volume, and can miss dumps: use a volume only for dumps", files))
		}
		for _, d := range v.Finished() {
			c.collect(ctx, w, r, d)
		}
		w.removeSurplus(ctx, r)
		held, hasCore := v.Held()
		if !hasCore {
			w.idle.Store(began.UnixNano())
		}
		if newest == nil && held == 0 {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(scanPause + time.Duration(files)*pausePerFile):
		}
	}
}
