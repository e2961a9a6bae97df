// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"example.io/coredump/test/required"
)

// makeDirectory creates a directory with exactly the given mode. New parents have unpreparedMode.
func makeDirectory(t *testing.T, name string, mode fs.FileMode) {
	t.Helper()
	if _, err := os.Stat(filepath.Dir(name)); err != nil {
		makeDirectory(t, filepath.Dir(name), unpreparedMode)
	}
	must(t, errors.Join(os.Mkdir(name, 0o700), os.Chmod(name, mode)))
}

// modesBelow returns the modes of all files in a directory, by their relative paths.
func modesBelow(t *testing.T, dir string) map[string]fs.FileMode {
	t.Helper()
	modes := map[string]fs.FileMode{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		must(t, err)
		info, err := e.Info()
		must(t, err)
		modes[name] = info.Mode()
		return nil
	}))
	return modes
}

func TestW14_OnlyEmptyDirectoriesOfEarlyContainersBecomeWritable(t *testing.T) {
	required.Root(t, "needs directories that root owns")
	for mode, repairs := range map[fs.FileMode]bool{
		fs.ModeSticky | 0o777: true, fs.ModeSticky | 0o733: true, 0o777: true,
		0o755: false, 0o775: false, 0o700: false, 0o776: false,
	} {
		t.Run(mode.String(), func(t *testing.T) {
			root, dir := openRoot(t)
			must(t, os.Chmod(dir, mode))
			early := []string{"shop/cart/app", "shop/cart/proxy", "office/mail-0.x/app"}
			for _, name := range append(early,
				"shop/used/app", "shop/nested/app/sub", "shop/tenant/app", "shop/no-container", "no-pod",
				"No_Namespace/cart/app", "shop/No_Pod/app", "shop/cart/No_Container", ".spool/ready/x",
			) {
				makeDirectory(t, filepath.Join(dir, name), unpreparedMode)
			}
			must(t, os.Chmod(filepath.Join(dir, early[0]), fs.ModeSetgid|0o755))
			makeDirectory(t, filepath.Join(dir, "shop/private/app"), 0o700)
			makeDirectory(t, filepath.Join(dir, "shop/sticky/app"), fs.ModeSticky|0o755)
			write(t, filepath.Join(dir, "shop/used/app/.settings"), nil)
			write(t, filepath.Join(dir, "shop/cart/file"), nil)
			must(t, os.Chmod(filepath.Join(dir, "shop/cart/file"), 0o755))
			must(t, os.Chown(filepath.Join(dir, "shop/tenant/app"), 1000, 0))
			outside := t.TempDir()
			makeDirectory(t, filepath.Join(outside, "a/b/c"), unpreparedMode)
			for link, target := range map[string]string{"link": "a", "shop/link": "a/b", "shop/cart/link": "a/b/c"} {
				must(t, os.Symlink(filepath.Join(outside, target), filepath.Join(dir, link)))
			}
			want := modesBelow(t, dir)
			wantOutside := modesBelow(t, outside)
			if !repairs {
				early = nil
			}
			for _, name := range early {
				want[name] = fs.ModeDir | mode
			}

			if n, err := root.repairModes(t.Context()); n != len(early) || err != nil {
				t.Errorf("repairModes() = %d, %v; want %d", n, err, len(early))
			}
			for name, got := range modesBelow(t, dir) {
				if got != want[name] {
					t.Errorf("%s has the mode %v, want %v", name, got, want[name])
				}
			}
			if got := modesBelow(t, outside); !maps.Equal(got, wantOutside) {
				t.Errorf("the targets of the links have the modes %v, want %v", got, wantOutside)
			}
		})
	}
}

// A pod can replace a directory by a link after the node handler has read its name.
func TestW14_RepairFollowsNoLinkThatHasReplacedADirectory(t *testing.T) {
	root, dir := openRoot(t)
	must(t, os.Chmod(dir, 0o777))
	makeDirectory(t, filepath.Join(dir, "other/pod/app"), unpreparedMode)
	makeDirectory(t, filepath.Join(dir, "shop/cart"), unpreparedMode)
	must(t, os.Symlink("../../other/pod/app", filepath.Join(dir, "shop/cart/app")))
	must(t, os.Symlink("../other/pod", filepath.Join(dir, "shop/link")))
	for _, name := range []string{"shop/cart/app", "shop/link/app"} {
		changed, err := root.repairMode(name, func(*os.File) bool { return true })
		if got := modesBelow(t, dir)["other/pod/app"]; changed || err != nil || got != unpreparedMode {
			t.Errorf("repairMode(%s) = %t, %v, and leaves the link's target with %v; want no change", name, changed, err, got)
		}
	}
}

func TestW15_RepairLeavesOtherFileSystemsAlone(t *testing.T) {
	root, dir := openRoot(t)
	must(t, os.Chmod(dir, 0o777))
	makeDirectory(t, filepath.Join(dir, "shop/cart"), unpreparedMode)
	mountTmpfs(t, filepath.Join(dir, "shop/cart/app"))
	must(t, os.Chmod(filepath.Join(dir, "shop/cart/app"), unpreparedMode))
	if n, err := root.repairModes(t.Context()); n != 0 || err != nil {
		t.Errorf("repairModes() = %d, %v; want 0 and no error", n, err)
	}
}

// preparedMode is the mode of the dump directory on a prepared node.
const preparedMode = fs.ModeDir | fs.ModeSticky | 0o777

// runUntil runs the source until the condition holds after a scan.
func (f *fixture) runUntil(t *testing.T, what string, condition func() bool) {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
	var source sync.WaitGroup
	defer func() { stop(); source.Wait() }()
	source.Go(func() { _ = f.Run(ctx, func(*Dump) bool { return true }) })
	err := wait.PollUntilContextCancel(ctx, time.Millisecond, true, func(context.Context) (bool, error) { return f.Scanned() && condition(), nil })
	if err != nil {
		t.Fatalf("wait until %s: %v", what, err)
	}
}

func TestW14_ScanRepairsOnlyWhatPodsOfTheNodeMount(t *testing.T) {
	required.Root(t, "needs directories that root owns")
	for name, test := range map[string]struct {
		mode              fs.FileMode
		modeFile, repairs bool
	}{
		"prepared node":   {preparedMode, true, true},
		"unprepared node": {unpreparedMode, true, false},
		"mode pipe":       {preparedMode, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newModeFileFixture(t, "shop/cart", "tenant/x", "private/x")
			f.opts.ModeFile = test.modeFile
			must(t, os.Chmod(f.dir, test.mode))
			for _, name := range []string{
				"shop/cart/app/heap", "shop/web/proxy", "shop/cart/No_Container", "shop/No_Pod/app", "shop/owned/app",
				"tenant", "build/obj/x86", "backup",
			} {
				makeDirectory(t, filepath.Join(f.dir, name), unpreparedMode)
			}
			makeDirectory(t, filepath.Join(f.dir, "private"), 0o700)
			makeDirectory(t, filepath.Join(f.dir, "shop/closed/app"), 0o750)
			must(t, os.Chown(filepath.Join(f.dir, "tenant"), 1000, 0))
			must(t, os.Chown(filepath.Join(f.dir, "shop/owned/app"), 1000, 0))
			must(t, os.Symlink("../../backup", filepath.Join(f.dir, "shop/cart/link")))
			want := modesBelow(t, f.dir)
			if test.repairs {
				for _, name := range []string{"shop", "shop/cart/app", "shop/web/proxy"} {
					want[name] = test.mode
				}
			}

			f.runUntil(t, "the first scan has ended", f.Scanned)
			for name, got := range modesBelow(t, f.dir) {
				if got != want[name] {
					t.Errorf("%s has the mode %v, want %v", name, got, want[name])
				}
			}
		})
	}
}

// The kubelet copies the mode of a claim's directory soon after it has created that.
func TestNewDirectoryOfAClaimIsRepairedWhileAScanIsBusy(t *testing.T) {
	required.Root(t, "needs directories that root owns")
	f := newModeFileFixture(t, "shop/cart")
	must(t, os.Chmod(f.dir, preparedMode))
	write(t, filepath.Join(f.dir, "busy/pod/c/core.1"), core(5000))
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	must(t, f.Run(ctx, func(*Dump) bool {
		defer stop()
		// With a rename, the directory appears with its mode, whatever the umask is.
		makeDirectory(t, filepath.Join(f.dir, QuarantineDir, "new"), unpreparedMode)
		must(t, os.Rename(filepath.Join(f.dir, QuarantineDir, "new"), filepath.Join(f.dir, "shop")))
		if err := wait.PollUntilContextCancel(ctx, time.Millisecond, true, func(context.Context) (bool, error) {
			return modesBelow(t, f.dir)["shop"] == preparedMode, nil
		}); err != nil {
			t.Errorf("the directory keeps its mode during the scan (%v), want %v", err, preparedMode)
		}
		return true
	}))
}

// lateList knows no pod until it has been asked.
type lateList struct {
	*fakePods
	synced bool
	asked  atomic.Bool
}

func (l *lateList) HasPods(string) (has, known bool) {
	has = l.asked.Swap(true)
	return has, has || l.synced
}

func TestDirectoryIsRepairedWhenItsPodBecomesKnown(t *testing.T) {
	required.Root(t, "needs directories that root owns")
	for name, test := range map[string]struct {
		synced bool
		age    time.Duration
	}{
		"the pods are not listed yet":     {false, time.Hour},
		"the watch is behind the kubelet": {true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newModeFileFixture(t)
			f.opts.Cluster = &lateList{fakePods: f.pods, synced: test.synced}
			must(t, os.Chmod(f.dir, preparedMode))
			makeDirectory(t, filepath.Join(f.dir, "shop"), unpreparedMode)
			must(t, os.Chtimes(filepath.Join(f.dir, "shop"), time.Time{}, time.Now().Add(-test.age)))
			f.runUntil(t, "the directory is writable", func() bool { return modesBelow(t, f.dir)["shop"] == preparedMode })
		})
	}
}
