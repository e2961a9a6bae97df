// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"errors"
	"io/fs"
	"sync"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

const (
	// loopFiles is the number of cores of a series that can always wait.
	loopFiles = 3
	// loopWait is how long a core must wait before it counts. A shorter wait is normal in a burst.
	loopWait = 30 * time.Second
)

// series identifies the cores of one program in all pods of a controller, by their paths.
type series struct{ namespace, pods, container, program string }

// seriesOf returns the series of a core. The program is %E, %f or %e in the file's name.
func seriesOf(i inspection) series {
	c := i.identity
	return series{c.Namespace, storage.PodStem(c.Pod), c.Container, i.values['E'] + i.values['f'] + i.values['e']}
}

// waitingCore is an element of waitingCores.
type waitingCore struct {
	series series
	state  state
	// used is the size of the file's blocks in bytes, because cores have holes.
	used int64
	// since is the time at which the core was first admitted in this state.
	since time.Time
}

// waitingCores contains the cores that wait for their upload. It keeps a crash loop from filling
// the disk with further ones. No hourly limit applies to the files that pods write. It is safe for
// concurrent use.
//
// A core that waits is never removed, because a record can promise it. Unlike the observations of a
// scan, this type therefore forgets a core only when its file is gone.
type waitingCores struct {
	root *Root
	// free returns the free space of the file system in bytes, or false if that is unknown.
	free func() (int64, bool)

	mu    sync.Mutex
	cores map[string]waitingCore
	// knownSince is the time since which cores has received all admitted cores. An older core may
	// have been admitted by an earlier node handler, or while the map was full.
	knownSince time.Time
}

func newWaitingCores(root *Root) *waitingCores {
	return &waitingCores{root: root, free: root.freeSpace, cores: map[string]waitingCore{}, knownSince: time.Now()}
}

// admit adds a finished core. If the core is new, and its series fills the disk while less than
// minFree bytes are free, admit removes the file instead. It then returns false, with the error of
// File.Remove.
func (w *waitingCores) admit(f *File, of series, minFree int64) (bool, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	core := waitingCore{series: of, state: stateOf(&f.stat), used: f.stat.Blocks * 512, since: time.Now()}
	switch known, waits := w.cores[f.path]; {
	case waits && known.state == core.state: // it keeps its waiting time
	case !waits && w.isNew(core.state) && w.fillsDisk(of, minFree):
		return false, f.Remove()
	case !waits && len(w.cores) >= maxFiles:
		w.knownSince = core.since
	default:
		w.cores[f.path] = core
	}
	return true, nil
}

// isNew reports whether a core at an unknown path cannot have waited before. A rename changes only
// the change time of a file, while a write also changes its modification time.
func (w *waitingCores) isNew(s state) bool {
	return s.changed().After(w.knownSince) && s.changed().Sub(s.modified()) < time.Second
}

// fillsDisk reports whether less than minFree bytes are free, and at least loopFiles unchanged
// cores of a series have waited for loopWait, and take more space than is free.
func (w *waitingCores) fillsDisk(of series, minFree int64) bool {
	free, known := w.free()
	if !known || free >= minFree {
		return false
	}
	fills := func(counts func(name string, c waitingCore) bool) bool {
		var files, used int64
		for name, c := range w.cores {
			if c.series == of && time.Since(c.since) >= loopWait && counts(name, c) {
				files++
				used += c.used
			}
			if files >= loopFiles && used > free {
				return true
			}
		}
		return false
	}
	// Check the remembered sizes first, so that no file is opened for thousands of small cores.
	return fills(func(string, waitingCore) bool { return true }) && fills(w.isUnchanged)
}

// isUnchanged reports whether a core has been neither changed nor uploaded.
func (w *waitingCores) isUnchanged(name string, c waitingCore) bool {
	f, err := w.root.open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	return stateOf(&f.stat) == c.state
}

// forgetGone forgets the cores that no longer exist. found contains the files of the last scan.
func (w *waitingCores) forgetGone(found map[string]*observation) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name := range w.cores {
		if found[name] != nil {
			continue
		}
		if f, err := w.root.open(name); err == nil {
			f.Close()
		} else if errors.Is(err, fs.ErrNotExist) {
			delete(w.cores, name)
		}
	}
}

// admit reports whether a finished file can wait for its upload. In mode file, it passes cores to
// waitingCores, and reports those that were removed.
func (s *Source) admit(ctx context.Context, f *File, i inspection) (bool, error) {
	if !s.opts.ModeFile || i.format.Kind() != v1alpha1.KindCore {
		return true, nil
	}
	admitted, err := s.waiting.admit(f, seriesOf(i), s.opts.MinFree)
	if !admitted && err == nil {
		s.opts.Pods.LoopCoreRemoved(ctx, i.identity, printable(f.path), stateOf(&f.stat).changed())
	}
	return admitted, err
}
