// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// coreBytes is the size of the cores of a loop. It is a multiple of all usual block sizes.
const coreBytes = 256 << 10

// disk is a source in mode file, on a disk with less free space than Options.MinFree.
type disk struct {
	*fixture
	t       *testing.T
	free    int64
	crashes int
}

// onDisk runs a test with a simulated clock, in which all files are newer than the source.
func onDisk(t *testing.T, name string, test func(t *testing.T, d *disk)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			d := &disk{fixture: newModeFileFixture(t), t: t, free: 2 * coreBytes}
			d.opts.Rules.Template = template(t, "core-%e-%p")
			d.opts.Rules.Unidentified = true
			d.opts.Rules.HeapDumps = true
			d.opts.MinFree = 100 * coreBytes
			d.waiting.free = func() (int64, bool) { return d.free, true }
			test(t, d)
		})
	})
}

// crash writes a file, and returns its path. prefix is its directory and the start of its name.
func (d *disk) crash(prefix string, content []byte) string {
	d.crashes++
	name := fmt.Sprint(prefix, "-", d.crashes)
	write(d.t, filepath.Join(d.dir, name), content)
	return name
}

// wait lets n cores wait for loopWait, and returns their paths.
func (d *disk) wait(n int, prefix string) (names []string) {
	for range n {
		names = append(names, d.crash(prefix, core(coreBytes)))
	}
	d.scanOnce(d.t)
	synctest.Sleep(loopWait)
	return names
}

// wantRemoved scans, and checks which of the files are removed and reported. The others must be
// offered.
func (d *disk) wantRemoved(files []string, want ...string) {
	d.t.Helper()
	*d.pods.losses = nil
	offered := d.scanOnce(d.t)
	var reported reports
	for _, name := range files {
		_, err := os.Stat(filepath.Join(d.dir, name))
		removed := slices.Contains(want, name)
		if errors.Is(err, fs.ErrNotExist) != removed || (offered[name] == nil) != removed {
			d.t.Errorf("%s: Stat returns %v, and the offer is %v; want a removal: %t", name, err, offered[name], removed)
		}
		if removed {
			reported = append(reported, "no space "+name)
		}
	}
	if !slices.Equal(*d.pods.losses, reported) {
		d.t.Errorf("the scan reports %q, want %q", *d.pods.losses, reported)
	}
}

const loop = "shop/web-5d8f7c-bcdfg/app/core-web"

func TestLoopThatFillsTheDiskLosesOnlyItsNewCores(t *testing.T) {
	for name, c := range map[string]struct {
		waiting, next string
		removed       bool
	}{
		"the same pod":                {loop, loop, true},
		"another pod of its workload": {loop, "shop/web-5d8f7c-x7k2p/app/core-web", true},
		"the next run of a CronJob":   {"shop/sync-29384756-x7k2p/app/core-sync", "shop/sync-29384761-b9q4z/app/core-sync", true},
		"a program of the host":       {"core-agent", "core-agent", true},
		"another program of the host": {"core-agent", "core-kubelet", false},
		"another program":             {loop, "shop/web-5d8f7c-bcdfg/app/core-worker", false},
		"another container":           {loop, "shop/web-5d8f7c-bcdfg/proxy/core-web", false},
		"another workload":            {loop, "shop/cart-5d8f7c-bcdfg/app/core-web", false},
		"another namespace":           {loop, "bank/web-5d8f7c-bcdfg/app/core-web", false},
	} {
		onDisk(t, name, func(_ *testing.T, d *disk) {
			d.opts.Rules.NodeName = "node-1"
			files := append(d.wait(loopFiles, c.waiting), d.crash(c.next, core(coreBytes)))
			if c.removed {
				d.wantRemoved(files, files[loopFiles])
			} else {
				d.wantRemoved(files)
			}
		})
	}
}

func TestNewCoreStaysUnlessAllConditionsHold(t *testing.T) {
	for name, change := range map[string]func(*disk){
		"enough is free":                   func(d *disk) { d.wait(3, loop); d.opts.MinFree = d.free },
		"the free space is unknown":        func(d *disk) { d.wait(3, loop); d.waiting.free = func() (int64, bool) { return 0, false } },
		"images fill the disk":             func(d *disk) { d.wait(8, loop); d.free = 20 * coreBytes },
		"only two cores wait":              func(d *disk) { d.wait(2, loop); d.free = 0 },
		"the mode is not file":             func(d *disk) { d.opts.ModeFile = false; d.wait(3, loop) },
		"a waiting core has been uploaded": func(d *disk) { must(d.t, os.Remove(filepath.Join(d.dir, d.wait(3, loop)[0]))) },
		"a waiting core has changed":       func(d *disk) { write(d.t, filepath.Join(d.dir, d.wait(3, loop)[0]), core(2*coreBytes)) },
		"a burst": func(d *disk) {
			d.wait(2, loop)
			d.crash(loop, core(coreBytes))
			d.scanOnce(d.t)
			synctest.Sleep(loopWait - time.Second)
		},
		"the waiting cores are holes": func(d *disk) {
			for range 3 {
				must(d.t, os.Truncate(filepath.Join(d.dir, d.crash(loop, core(4096))), 100*coreBytes))
			}
			d.wait(0, loop)
		},
		"the node handler has restarted": func(d *disk) {
			d.wait(3, loop)
			d.Source = New(d.root, d.opts)
			d.waiting.free = func() (int64, bool) { return 0, true }
		},
	} {
		onDisk(t, name, func(_ *testing.T, d *disk) {
			change(d)
			d.wantRemoved([]string{d.crash(loop, core(coreBytes))})
		})
	}
}

func TestHeapDumpsAreNotRemovedForSpace(t *testing.T) {
	heap := slices.Concat([]byte("JAVA PROFILE 1.0.2\x00"), core(coreBytes), []byte("\x2c\x00\x00\x00\x00\x00\x00\x00\x00"))
	onDisk(t, "hprof", func(_ *testing.T, d *disk) {
		d.opts.Settle = 0
		var files []string
		for range 2 * loopFiles {
			files = append(files, d.crash("shop/web-0/app/heap", heap))
			d.wantRemoved(files)
			synctest.Sleep(loopWait)
		}
	})
}

func TestWaitingCoreIsNeverRemoved(t *testing.T) {
	for name, change := range map[string]func(d *disk, file string){
		"in later scans":             func(*disk, string) {},
		"after a change of the file": func(d *disk, file string) { write(d.t, filepath.Join(d.dir, file), core(2*coreBytes)) },
		"after a scan has missed it": func(d *disk, file string) { delete(d.files, file); d.waiting.forgetGone(d.files) },
		"if it is older than the run": func(d *disk, file string) {
			delete(d.waiting.cores, file)
			d.waiting.knownSince = d.files[file].state.changed()
		},
	} {
		onDisk(t, name, func(_ *testing.T, d *disk) {
			d.opts.Settle = 0
			files := d.wait(2*loopFiles, loop)
			change(d, files[0])
			d.wantRemoved(files)
		})
	}
}

func TestRenamedCoreIsNotRemoved(t *testing.T) {
	onDisk(t, "a minute after its crash", func(t *testing.T, d *disk) {
		files := d.wait(2*loopFiles, loop)
		old := filepath.Join(d.dir, files[0])
		files[0] = loop + "-999"
		must(t, os.Chtimes(old, time.Time{}, d.files[files[1]].state.modified().Add(-time.Minute)))
		must(t, os.Rename(old, filepath.Join(d.dir, files[0])))
		d.wantRemoved(files)
	})
}

// The clock of the files must be the real one here.
func TestCoreBeyondTheMaximumIsNeverRemoved(t *testing.T) {
	d := &disk{fixture: newModeFileFixture(t), t: t}
	d.opts.Rules.Template = template(t, "core-%e-%p")
	d.opts.MinFree = 1
	d.waiting.free = func() (int64, bool) { return 0, true }
	d.waiting.knownSince = time.Time{}
	files := []string{d.crash(loop, core(4096)), d.crash(loop, core(4096)), d.crash(loop, core(4096))}
	d.wantRemoved(files)
	for i := range maxFiles {
		d.waiting.cores[fmt.Sprint("gone-", i)] = waitingCore{}
	}
	files = append(files, d.crash(loop, core(4096)))
	d.wantRemoved(files)
	if len(d.waiting.cores) != loopFiles {
		t.Fatalf("%d cores wait, want only the first %d", len(d.waiting.cores), loopFiles)
	}
	for name, c := range d.waiting.cores {
		c.since = c.since.Add(-loopWait)
		d.waiting.cores[name] = c
	}
	d.wantRemoved(files)
}

func TestExitFindsCoresByTheSameRule(t *testing.T) {
	holdLast := func(d *disk) (paths []string) {
		held, err := d.HoldLast(d.t.Context(), PathIdentity{"shop", "web-5d8f7c-bcdfg", "app"}, 9, func(*Dump) bool { return true })
		must(d.t, err)
		for _, dump := range held {
			paths = append(paths, dump.Path())
			dump.Release()
		}
		return paths
	}
	onDisk(t, "a new core is removed", func(t *testing.T, d *disk) {
		d.wait(loopFiles, loop)
		file := d.crash(loop, core(coreBytes))
		if held := holdLast(d); len(held) != loopFiles || !slices.Equal(*d.pods.losses, reports{"no space " + file}) {
			t.Errorf("HoldLast returns %q and reports %q, want the waiting cores and a report of %s", held, *d.pods.losses, file)
		}
	})
	onDisk(t, "a core of an exit stays when the disk fills", func(_ *testing.T, d *disk) {
		files := append(d.wait(loopFiles, loop), d.crash(loop, core(coreBytes)))
		d.free = d.opts.MinFree
		holdLast(d)
		d.free = 0
		d.wantRemoved(files)
	})
}

func TestLoopKeepsItsCoresAgainAfterTheUploads(t *testing.T) {
	onDisk(t, "uploads", func(t *testing.T, d *disk) {
		for _, name := range d.wait(loopFiles, loop) {
			must(t, os.Remove(filepath.Join(d.dir, name)))
		}
		d.wantRemoved([]string{d.crash(loop, core(coreBytes))})
		if len(d.waiting.cores) != 1 {
			t.Errorf("%d cores wait, want only the new one", len(d.waiting.cores))
		}
	})
}
