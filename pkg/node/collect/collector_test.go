// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

func TestDumpsAreMovedToTheSpool(t *testing.T) {
	for name, test := range map[string]struct {
		file, content, want string
		waits               bool
	}{
		"java_pid1.hprof":    {hprof, hprof, "hprof crash=false", false},
		"oom.bin":            {hprof, hprof, "hprof crash=false", false},
		"java_pid1.hprof.gz": {zipped(hprof[:500]) + zipped(hprof[500:]), hprof, "hprof crash=false", false},
		"killed.hprof":       {hprof[:50_000], hprof, "hprof crash=false", true},
		"killed.hprof.gz":    {zipped(hprof)[:90_000], hprof, "hprof crash=false", true},
		"one-block.hprof.gz": {zipped(hprof[:500]), hprof, "hprof crash=false", true},
		"a.heapsnapshot":     {snapshot, snapshot, "heapsnapshot crash=false", false},
		"cut.heapsnapshot":   {snapshot[:35], snapshot, "heapsnapshot crash=false", true},
		"core.1":             {core, core, " crash=true", false},
		"dump-dotnet-17.dmp": {core, core, " crash=true", false},
		"core.gz":            {zipped(core), core, " crash=true", false},
		"core.cut.gz":        {zipped(core[:len(core)-1]), core, " crash=true", true},
		"a.hprof.zst":        {withZstd(t, hprof), hprof, "hprof crash=false", false},
		"core.2":             {core[:len(core)-1], core, " crash=true", true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t)
				n.write(t, name, test.file)
				n.runFor(t, time.Second)
				if test.waits {
					n.expect(t, "")
					n.runFor(t, settle)
				}
				n.expect(t, test.content, name+" "+test.want)
				n.expectFiles(t, 0)
			})
		})
	}
}

func TestCoreIsNoCrashIfTheKernelDumpsToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.LacksCores = func() bool { return false }
		n.write(t, "coredump.1", core)
		n.runFor(t, time.Second)
		n.expect(t, core, "coredump.1  crash=false")
	})
}

func TestDumpStaysInItsVolumeWhileTheSpoolIsUnsafe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		must(t, os.Chmod(n.Spool.Path(), 0o777))
		n.write(t, "coredump.1", core)
		n.runFor(t, time.Second)
		n.expect(t, core)
		n.expectFiles(t, 1)
	})
}

func TestOtherFilesStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(podcopy.Annotation, "/dumps/core-%p")
		must(t, os.Mkdir(filepath.Join(n.dir, "below"), 0o700))
		for name, content := range map[string]string{
			"core-7": core, "program": core[:16] + "\x02" + core[17:], "a.hprof": "text", "empty.hprof": "", "a.hprof.p0": hprof[31:], "below/a.hprof": hprof,
			"../secret": hprof, "../linked": hprof,
			"first-block.zst": flipped(withZstd(t, hprof), 50_000),              // its format cannot be read
			"slow.gz":         strings.Repeat(zipped(""), 1000) + zipped(hprof), // the search for its content ends early
		} {
			n.write(t, name, content)
		}
		must(t, errors.Join(
			os.Symlink("../secret", filepath.Join(n.dir, "symlink.hprof")),
			os.Link(filepath.Join(n.dir, "../linked"), filepath.Join(n.dir, "link.hprof")),
			unix.Mkfifo(filepath.Join(n.dir, "fifo.hprof"), 0o600),
		))
		n.runFor(t, time.Minute)
		n.expect(t, "")
		n.expectFiles(t, 11)
	})
}

func TestCoreOfANewPodIsExpectedUntilItsFirstScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		ended := time.Now()
		if !n.Collecting("uid", ended) || n.Collecting("other", ended) {
			t.Error("want Collecting to be true before the first scan, and only for the pod with the annotation")
		}
		n.runFor(t, time.Second)
		if n.Collecting("uid", ended) {
			t.Error("Collecting is true after a scan of the empty volume, want false")
		}
	})
}

func TestCoreIsExpectedUntilThePodsAreListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.unlisted.Store(true)
		ended := time.Now()
		n.runFor(t, time.Minute)
		if !n.Collecting("uid", ended) {
			t.Error("Collecting is false before the list of the pods, want true")
		}
		n.unlisted.Store(false)
		n.runFor(t, 2*podInterval)
		if n.Collecting("uid", ended) || n.Collecting("other", ended) {
			t.Error("Collecting is true after the list and a scan of the empty volume, want false")
		}
	})
}

func TestCoreIsExpectedWhileItWaitsForAPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.useUpHour() // only a refusal is followed by a pause
		for i := range 5 {
			n.write(t, fmt.Sprint("core", i), core)
		}
		ended := time.Now()
		n.runFor(t, scanPause/2)
		if got := n.Collecting("uid", ended); !got || len(n.events) != 4 {
			t.Errorf("Collecting is %t after %d of five cores, want true after four", got, len(n.events))
		}
	})
}

func TestOpenDumpOutlivesItsPod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.apiDown.Store(true)
		writer, err := os.Create(filepath.Join(n.dir, "a.hprof"))
		must(t, err)
		for _, part := range []string{"", hprof[:100], hprof[100:]} {
			n.runFor(t, time.Second)
			_, err = writer.WriteString(part)
			must(t, err)
		}
		must(t, errors.Join(writer.Close(), os.RemoveAll(n.dir)))
		n.deleted.Store(true)
		n.runFor(t, time.Minute)
		n.expect(t, "") // the pod may have opted out
		n.apiDown.Store(false)
		n.runFor(t, time.Second)
		n.expect(t, hprof, "a.hprof hprof crash=false")
		if n.Collecting("uid", time.Now()) {
			t.Error("the deleted pod is still watched, want an end after its last dump")
		}
	})
}

func TestDumpWaitsForItsWriterAndForAFreeCapture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.write(t, "a.hprof", hprof)
		writer, err := os.OpenFile(filepath.Join(n.dir, "a.hprof"), os.O_WRONLY, 0)
		must(t, err)
		n.runFor(t, time.Minute)
		n.expect(t, "")
		other := n.Admitter.Admit(admission.Pod{Namespace: "shop", Name: "other", UID: "other"})
		must(t, writer.Close())
		n.runFor(t, time.Minute)
		n.expect(t, "")
		other.Cancel()
		n.runFor(t, time.Second)
		n.expect(t, hprof, "a.hprof hprof crash=false")
	})
}

func TestRefusedDumpStaysAndCountsOnce(t *testing.T) {
	annotate := func(key, value string) func(*node) { return func(n *node) { n.annotate(key, value) } }
	for name, test := range map[string]struct {
		file   string
		change func(*node)
		want   string
	}{
		"opt-out":                {hprof, annotate(admission.KeyCapture, "disabled"), "opted-out"},
		"size":                   {hprof, annotate(admission.KeyMaxSize, "64Ki"), "too-large"},
		"decompressed size":      {zipped(hprof[:50] + strings.Repeat("a", 1<<20)), annotate(admission.KeyMaxSize, "64Ki"), "too-large"},
		"size in the header":     {zipped(string(corefiletest.Core(100_000, 1)[:10_000])), annotate(admission.KeyMaxSize, "64Ki"), "too-large"},
		"wrong bit in gzip":      {flipped(zipped(hprof), 50_000), func(*node) {}, "damaged"},
		"wrong bit in zstd":      {flipped(withZstd(t, hprof[:31]+string(corefiletest.Core(400_000, 2))+hprof[31:]), 300_000), func(*node) {}, "damaged"},
		"wrong bit near the end": {flipped(zipped(hprof), len(zipped(hprof))-15), func(*node) {}, "damaged"},
		"no checksum":            {zipped(hprof)[:len(zipped(hprof))-8], func(*node) {}, "damaged"},
		"hourly limit":           {hprof, (*node).useUpHour, "rate-limit"},
		"disk":                   {hprof, func(n *node) { n.Config.MaxBytes = 1000 }, "no-space"},
		"feature is off":         {hprof, func(n *node) { n.Dir = "" }, "capture.collectVolumes=true"},
		"other directory":        {hprof, func(n *node) { n.Dir += "/other" }, "capture.kubeletDir"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t)
				test.change(n)
				n.write(t, "core", test.file)
				n.runFor(t, 11*time.Minute)
				n.expect(t, "")
				n.expectFiles(t, 1)
				n.expectEvent(t, test.want)
			})
		})
	}
}

func TestRefusedDumpIsTakenAfterTheHour(t *testing.T) {
	for content, want := range map[string]string{hprof: "core hprof crash=false", core: "core  crash=false"} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t)
			n.useUpHour()
			<-time.After(55 * time.Minute)
			n.write(t, "core", content)
			n.runFor(t, 4*time.Minute)
			n.expect(t, "")
			pod := n.request().Pod.AdmissionPod()
			if got := n.Admitter.Counts(pod).Suppressed; got != 1 {
				t.Errorf("the refused file counts %d times, want once", got)
			}
			n.runFor(t, 3*time.Minute)
			n.expect(t, content, want)
			n.expectFiles(t, 0)
			n.expectEvent(t, "rate-limit")
		})
	}
}

func TestIncompleteDumpsDoNotKeepOutANewOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		const cut = 6
		for i := range cut {
			n.write(t, fmt.Sprint(i), hprof[:999])
		}
		n.runFor(t, time.Second)
		n.write(t, "a.hprof", hprof)
		n.runFor(t, time.Second)
		n.expect(t, hprof, "a.hprof hprof crash=false")
		n.runFor(t, 3*settle)
		if entries, err := n.Spool.Ready(); len(entries) != cut+1 {
			t.Errorf("the spool has %q (%v), want also the %d incomplete dumps", entries, err, cut)
		}
	})
}

func TestFullVolumeIsReadOnlyInPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		for i := range 2 * dumpdir.MaxVolumeFiles {
			n.write(t, fmt.Sprint(i), "")
		}
		n.runFor(t, 5*time.Second)
		n.expectEvent(t, "reads only 1024 files")
	})
}

// findHeapDump writes a.hprof, and describes it as the collector does before the copy. The caller
// closes the volume.
func (n *node) findHeapDump(t *testing.T) (*dumpdir.Volume, *dumpdir.VolumeFile, *publish.Crash) {
	t.Helper()
	n.write(t, "a.hprof", hprof)
	v := &dumpdir.Volume{Path: n.dir}
	_, err := v.Scan(dumpdir.Selection{})
	must(t, err)
	file := v.Finished(notEnded)[0]
	request := new(n.request())
	return v, file, n.describe(request, request.Pod, file, false)
}

func TestKillLeavesOneCompleteEntry(t *testing.T) {
	for name, finished := range map[string]bool{"during the copy": false, "before the removal": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t)
				v, file, dump := n.findHeapDump(t)
				if finished {
					must(t, n.admit(t.Context(), &watch{history: &history{}}, &pastDump{}, dump, file))
				} else {
					entry, err := capture.NewEntry(n.Spool, spool.Quota{}, dump.Meta)
					must(t, err)
					must(t, errors.Join(entry.WriteFile(spool.CoreFile, []byte("half")), entry.Close()))
				}
				v.Close()

				n.runFor(t, time.Second)
				_, err := n.Spool.Recover()
				must(t, err)
				n.runFor(t, time.Second)
				n.expect(t, hprof, "a.hprof hprof crash=false")
				n.expectFiles(t, 0)
			})
		})
	}
}

func TestFileStaysInItsVolumeIfItsCopyWasRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		v, file, dump := n.findHeapDump(t)
		must(t, n.admit(t.Context(), &watch{history: &history{}}, &pastDump{}, dump, file))
		v.Close() // the node handler is killed before it removes the file
		must(t, os.Remove(filepath.Join(n.Spool.ReadyPath(), dump.Entry, spool.CoreFile)))

		n.runFor(t, time.Second)
		n.expectFiles(t, 1)
		must(t, n.Spool.Remove(dump.Entry))
		n.runFor(t, time.Second)
		n.expect(t, hprof, "a.hprof hprof crash=false")
	})
}

func TestFinishedPodIsScannedUntilItsVolumeIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.finished.Store(true)
		n.apiDown.Store(true)
		n.play(t, "run a.hprof")
		must(t, os.RemoveAll(n.dir))
		n.runFor(t, time.Second)
		n.apiDown.Store(false)
		n.runFor(t, time.Second)
		must(t, os.Mkdir(n.dir, 0o700))
		n.play(t, "b.hprof")
		n.expectNames(t, "a.hprof", "b.hprof")
		if n.Collecting("uid", time.Now()) {
			t.Error("Collecting is true without a volume, want that no exit waits for a core")
		}
		n.deleted.Store(true)
		n.runFor(t, 2*podInterval)
		if _, watched := n.watched.Load("uid"); watched {
			t.Error("the deleted pod is still watched, want that its goroutine ends")
		}
	})
}

func FuzzVolume(f *testing.F) {
	for _, content := range []string{hprof[:100], zipped(hprof[:100]), snapshot, core} {
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content string) {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t)
			n.Config.MaxSize = 1 << 20
			n.write(t, "core", content)
			n.runFor(t, 2*settle)
			entries, err := n.Spool.Ready()
			must(t, err)
			n.expectFiles(t, 1-len(entries))
		})
	})
}
