// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/publish"
)

const report = "# A fatal error has been detected by the Java Runtime Environment\n"

// gpuCore returns the beginning of a core with another e_machine.
func gpuCore(machine byte) string { return core[:18] + string([]byte{machine, 0}) + core[20:200] }

// formats returns the number of entries in the spool for each format.
func (n *node) formats(t *testing.T) map[string]int {
	t.Helper()
	names, err := n.Spool.Ready()
	must(t, err)
	counts := map[string]int{}
	for _, name := range names {
		e, err := n.Spool.Entry(name)
		must(t, err)
		c, err := publish.Load(e)
		must(t, errors.Join(err, e.Close()))
		counts[c.Meta.Collected.Format]++
	}
	return counts
}

func TestNamedFileIsCollectedAsItIsAfterItHasSettled(t *testing.T) {
	for name, content := range map[string]string{
		"hs_err_pid1.log":   report,
		"hs_err_packed.gz":  zipped(report),
		"hs_err_damaged.gz": zipped(report)[:20],
		"hs_err_mini.dmp":   "MDMP" + report,
		"hs_err_cert.p12":   report,
		"erl_crash.dump":    "x",
		"cuda.nvcudmp":      gpuCore(190),
		"core.7.gpu":        gpuCore(224),
		"core.8.gpu.gz":     zipped(gpuCore(224)),
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t)
			n.annotate(coredump.CollectFilesAnnotation, "hs_err_*,\nerl_crash.dum?")
			n.write(t, name, content)
			n.runFor(t, settle/2)
			n.expect(t, "")
			n.runFor(t, settle)
			n.expect(t, content, name+" file crash=false")
			n.expectFiles(t, 0)
		})
	}
}

func TestPatternChangesNothingForCoresAndHeapDumps(t *testing.T) {
	for file, want := range map[string][2]string{zipped(hprof): {hprof, "a hprof crash=false"}, core: {core, "a  crash=true"}} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t)
			n.annotate(coredump.CollectFilesAnnotation, "a*")
			n.write(t, "a", file)
			n.runFor(t, time.Second)
			n.expect(t, want[0], want[1])
		})
	}
}

func TestSomeMatchingFilesStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "a*")
		n.annotate(podcopy.Annotation, "/dumps/a-copy-%p")
		must(t, os.Mkdir(filepath.Join(n.dir, "a-dir"), 0o700))
		for name, content := range map[string]string{
			"a-empty": "", "a-copy-7": core, "a-empty.p0": hprof[31:], "a-dir/a": report, "b": report, "a-open": report, "../secret": report,
		} {
			n.write(t, name, content)
		}
		must(t, os.Symlink("../secret", filepath.Join(n.dir, "a-link")))
		writer, err := os.OpenFile(filepath.Join(n.dir, "a-open"), os.O_WRONLY, 0)
		must(t, err)
		defer writer.Close()
		n.runFor(t, 10*time.Minute)
		n.expect(t, "")
		n.expectFiles(t, 7)
	})
}

func TestPatternsApplyToExistingFilesUntilTheyAreWithdrawn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.write(t, "a", report)
		n.write(t, "b", report)
		n.runFor(t, time.Minute)
		n.annotate(coredump.CollectFilesAnnotation, "a, b")
		n.runFor(t, settle/2)
		n.annotate(coredump.CollectFilesAnnotation, "a")
		n.runFor(t, time.Minute)
		n.expect(t, report, "a file crash=false")
		n.expectFiles(t, 1)
	})
}

func TestFilesHaveTheirOwnHourlyLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "report*")
		for i := range 20 {
			n.write(t, fmt.Sprint("report", i), report)
		}
		n.runFor(t, 5*time.Minute)
		n.write(t, "a.hprof", hprof)
		n.write(t, "core", core)
		n.runFor(t, time.Second)
		if got := fmt.Sprint(n.formats(t)); got != "map[:1 file:10 hprof:1]" {
			t.Errorf("the spool has %s, want ten files, the core and the heap dump", got)
		}
		n.expectFiles(t, 10)
	})
}

func TestRefusedFilesOfALoopStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "report*")
		n.annotate(admission.KeyMaxPerHour, "5")
		for i := range 8 {
			n.startRun(t)
			n.write(t, fmt.Sprint("report", i), report)
			n.runFor(t, time.Minute)
		}
		if got := n.formats(t)["file"]; got != 5 {
			t.Errorf("the spool has %d files, want five, without a limit for repeats", got)
		}
		n.expectFiles(t, 3)
		if n.announcedRemoval.Load() {
			t.Error("an Event says that the node can remove a file, want that it stays")
		}
	})
}

func TestFilesDoNotEndTheRulesForLoops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "report*")
		n.play(t, "run a.hprof run b.hprof run c.hprof run d.hprof run e.hprof")
		for i := range maxRecent {
			n.write(t, fmt.Sprint("report", i), "x")
			must(t, os.Truncate(filepath.Join(n.dir, fmt.Sprint("report", i)), 2*limits.MaxSize)) // so that none is retried
		}
		n.runFor(t, 5*time.Minute)
		n.play(t, "run f.hprof")
		if _, err := os.Stat(filepath.Join(n.dir, "e.hprof")); !os.IsNotExist(err) {
			t.Errorf("Stat = %v, want that the refused heap dump of the later run replaces the earlier one", err)
		}
	})
}

func TestFileGivesUpItsPlaceBeforeAnIncompleteDump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "report*")
		for _, file := range [][2]string{{"cut.hprof", hprof[:999]}, {"report1", "x"}, {"report2", "x"}, {"report3", "x"}, {"core", core[:999]}} {
			nextFileTime(t)
			n.write(t, file[0], file[1])
			n.runFor(t, 2*scanPause)
		}
		must(t, os.RemoveAll(n.dir))
		n.runFor(t, time.Minute)
		if got := fmt.Sprint(n.formats(t)); got != "map[:1 file:2 hprof:1]" {
			t.Errorf("the spool has %s, want the core, the heap dump and two files", got)
		}
	})
}

func TestFilesDoNotKeepOutTheHeapDumpOfADeletedPod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "report*")
		n.apiDown.Store(true)
		for i := range 20 {
			n.write(t, fmt.Sprint("report", i), report)
		}
		n.runFor(t, 2*settle)
		n.write(t, "a.hprof", hprof)
		n.runFor(t, 2*scanPause)
		must(t, os.RemoveAll(n.dir))
		n.deleted.Store(true)
		n.apiDown.Store(false)
		n.runFor(t, 2*scanPause)
		if got := n.formats(t); got["hprof"] != 1 {
			t.Errorf("the spool has %v, want the heap dump first", got)
		}
		n.runFor(t, time.Minute)
		if got := n.formats(t); got["file"] != 3 {
			t.Errorf("the spool has %v, want also the three files that were open", got)
		}
	})
}

func TestOpenLogsDoNotKeepOutAFinishedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "*.log")
		var logs []*os.File
		for i := range 6 {
			f, err := os.Create(filepath.Join(n.dir, fmt.Sprint(i, ".log")))
			must(t, err)
			defer f.Close()
			logs = append(logs, f)
		}
		for second := range 30 {
			for _, f := range logs {
				_, err := f.WriteString("line\n")
				must(t, err)
			}
			if second == 5 {
				n.write(t, "hs_err.log", report)
			}
			n.runFor(t, time.Second)
		}
		n.expect(t, report, "hs_err.log file crash=false")
	})
}

func TestPatternForManyFilesCostsBoundedWork(t *testing.T) {
	const total = 4 * dumpdir.MaxVolumeFiles
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "report*")
		for i := range total {
			n.write(t, fmt.Sprint("report", i), "x")
		}
		n.runFor(t, 2*time.Minute)
		n.stop()
		n.expectFiles(t, total-limits.MaxPerHour)
		if n.runRequests > 60 || !strings.Contains(n.events[0], "reads only 1024 files") {
			t.Errorf("two minutes have handled %d files, and the first Event is %q; want one file for each slow scan, and the limit of names",
				n.runRequests, n.events[0])
		}
	})
}

func TestDirectoryCanAppearLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.subDir = "tmp/heap"
		n.write(t, "beside.hprof", hprof)
		n.runFor(t, time.Minute)
		must(t, os.MkdirAll(filepath.Join(n.dir, n.subDir), 0o700))
		n.write(t, "tmp/heap/a.hprof", hprof)
		n.runFor(t, time.Second)
		n.expect(t, hprof, "a.hprof hprof crash=false")
		if n.stop(); len(n.events) > 0 {
			t.Errorf("the Events are %q, want none", n.events)
		}
	})
}

func TestPathReachesNothingOutsideItsVolume(t *testing.T) {
	for _, test := range []struct{ dir, link, target string }{
		{"a/b", "a", "../secret"}, {"a/b", "a/b", "../../secret/b"}, {"a/b", "a", "ABSOLUTE"}, {"a/file", "", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t)
			n.subDir = test.dir
			n.annotate(coredump.CollectFilesAnnotation, "token")
			secret := filepath.Join(n.dir, "../secret")
			must(t, errors.Join(os.MkdirAll(secret+"/b", 0o700), os.MkdirAll(n.dir+"/a/b", 0o700)))
			n.write(t, "../secret/b/token", report)
			n.write(t, "a/file", report)
			n.runFor(t, time.Second)
			if link := filepath.Join(n.dir, test.link); test.link != "" {
				must(t, errors.Join(os.RemoveAll(link), os.Symlink(strings.Replace(test.target, "ABSOLUTE", secret, 1), link)))
			}
			n.runFor(t, time.Minute)
			n.expect(t, "")
			n.expectEvent(t, "must name the directory of the dumps")
		})
	}
}

func TestVolumeThatWasReadGivesNoEventWhenItDisappears(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.runFor(t, time.Second)
		must(t, os.RemoveAll(n.dir))
		n.runFor(t, 3*missingTime)
		if n.stop(); len(n.events) > 0 {
			t.Errorf("the Events are %q, want none", n.events)
		}
	})
}

func TestInvalidPatternsAreReportedOnceAndDumpsAreStillCollected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "notes, *")
		n.write(t, "notes", report)
		n.runFor(t, time.Minute)
		n.expectEvent(t, "not only *")
		n.stop = nil
		n.write(t, "a.hprof", hprof)
		n.runFor(t, time.Minute)
		n.expect(t, hprof, "a.hprof hprof crash=false")
	})
}

func TestOpenLogDoesNotKeepTheEarlierDirectoryWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "*.log")
		n.write(t, "gc.log", report)
		log, err := os.OpenFile(filepath.Join(n.dir, "gc.log"), os.O_WRONLY, 0)
		must(t, errors.Join(err, os.Mkdir(filepath.Join(n.dir, "heap"), 0o700)))
		n.runFor(t, time.Minute)
		n.mu.Lock()
		n.subDir = "heap"
		n.mu.Unlock()
		n.write(t, "heap/a.hprof", hprof)
		n.runFor(t, 5*podInterval)
		n.expect(t, hprof, "a.hprof hprof crash=false")
		must(t, log.Close())
		n.runFor(t, time.Minute)
		n.expect(t, hprof, "a.hprof hprof crash=false")
	})
}

func TestFileLeavesSpaceForTheDumpsOfItsPod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.Config.MaxBytes = 390_000
		n.annotate(coredump.CollectFilesAnnotation, "report")
		n.write(t, "report", hprof[31:])
		n.runFor(t, time.Minute)
		n.write(t, "a.hprof", hprof)
		n.runFor(t, time.Second)
		n.expect(t, hprof, "a.hprof hprof crash=false")
		n.expectEvent(t, "no-space")
	})
}

func TestHeapDumpIsOpenedWhileAFileIsCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "report*")
		for i := range 4 {
			n.write(t, fmt.Sprint("report", i), report)
		}
		w := &watch{volume: &dumpdir.Volume{Path: n.dir}, history: &history{}, fileHistory: &history{}}
		defer w.volume.Close()
		r := new(n.request())
		w.request.Store(r)
		n.scan(w, r)
		file := w.volume.Finished(notEnded)[0]
		file.ScanWhileReading(n.scanner(t.Context(), w))
		content, err := file.Content(t.Context())
		must(t, err)
		n.write(t, "a.hprof", hprof)
		<-time.After(scanPause)
		if copied, err := io.ReadAll(content); string(copied) != report {
			t.Errorf("the copy is %q (%v), want the whole file", copied, err)
		}
		must(t, os.RemoveAll(n.dir))
		if finished := w.volume.Finished(notEnded); len(finished) != 1 || finished[0].Name() != "a.hprof" {
			t.Errorf("%d dumps are finished, want the heap dump", len(finished))
		}
	})
}

func TestClosedFileIsFinishedWhenItsRunHasEnded(t *testing.T) {
	for name, test := range map[string]struct {
		shared                 bool
		steps, collected, left string
	}{
		"ended":          {false, "run a.log run b.log", "a.log", "b.log"},
		"unknown run":    {false, "a.log run", "", "a.log"},
		"second writer":  {true, "run a.log run", "", "a.log"},
		"after settling": {true, "run a.log run settle", "a.log", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t)
				n.shared = test.shared
				n.annotate(coredump.CollectFilesAnnotation, "*.log")
				n.play(t, test.steps)
				n.expectNames(t, test.collected, test.left)
			})
		})
	}
}

func TestClosedFilesOfAnEndedRunAreCollectedWithoutAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "*.log")
		n.play(t, "run open.log 1.log 2.log 3.log 4.log 5.log 6.log 7.log")
		n.write(t, "cut.hprof", zipped(hprof[:999]))
		writer, err := os.OpenFile(filepath.Join(n.dir, "open.log"), os.O_WRONLY, 0)
		must(t, err)
		defer writer.Close()
		n.startRun(t)
		n.runFor(t, 3*scanPause)
		n.expectNames(t, "1.log 2.log 3.log 4.log 5.log 6.log 7.log cut.hprof", "open.log")
	})
}

func TestOversizedFilesDoNotDelayTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.annotate(coredump.CollectFilesAnnotation, "*.log")
		const oversized = "1.log 2.log 3.log 4.log 5.log 6.log 7.log"
		n.play(t, "run report.log "+oversized)
		for name := range strings.FieldsSeq(oversized) {
			must(t, os.Truncate(filepath.Join(n.dir, name), 2*limits.MaxSize))
		}
		n.startRun(t)
		n.runFor(t, 3*scanPause)
		n.expectNames(t, "report.log", oversized)
	})
}
