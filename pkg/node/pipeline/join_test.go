// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/corequeue"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestCoreFileIsJoinedOnlyWithTheExitThatItExplains(t *testing.T) {
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	_, err := z.Write(coreWith(11))
	must(t, errors.Join(err, z.Close()))
	code := func(code int32) func(*fileNode) { return func(n *fileNode) { n.runtime.statuses[0].ExitCode = code } }
	joined := []string{"core Stored, log"}
	alone := []string{"core Stored"}
	both := []string{"core Stored", "exit, log"}
	for name, test := range map[string]struct {
		file   string
		core   []byte
		change func(*fileNode)
		want   []string
	}{
		"segmentation fault":     {"core", coreWith(11), nil, joined},
		"compressed":             {"core.gz", zipped.Bytes(), nil, joined},
		"createdump as PID 1":    {"coredump.1", coreWith(6), nil, joined},
		"trace in the log":       {"core", coreWith(11), func(n *fileNode) { n.logged = "Go panic" }, []string{"core Stored, trace, log"}},
		"logs are not stored":    {"core", coreWith(11), func(n *fileNode) { n.logLines = 0 }, alone},
		"opt-out":                {"core", coreWith(11), func(n *fileNode) { n.options = append(n.options, optOut) }, alone},
		"kube-apiserver is down": {"core", coreWith(11), func(n *fileNode) { n.identity.err = identity.ErrUnavailable }, alone},
		"container continues":    {"core", coreWith(11), func(n *fileNode) { n.runtime.runs = nil }, alone},
		"other signal":           {"core", coreWith(8), nil, both},
		"plain exit":             {"core", coreWith(11), code(1), both},
		"forged SIGKILL":         {"core-shop-0-1-9", coreWith(11), code(137), both},
		"forged time":            {"core-shop-1700000000-1-11", coreWith(11), nil, both},
		"OOM kill":               {"core", coreWith(11), func(n *fileNode) { n.runtime.statuses[0].Reason = "OOMKilled" }, both},
		"core of the run before": {"core", coreWith(11), func(n *fileNode) { n.runtime.runs[0].Created = time.Now() }, both},
		"other container":        {"core", coreWith(11), func(n *fileNode) { n.runtime.runs[0].Name = "proxy" }, both},
		"no core":                {"core", []byte("some text"), nil, []string{"exit, log"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newFileNode(t, test.file, test.core)
				if test.change != nil {
					test.change(n)
				}
				for range 2 { // a restart adds nothing
					n.runFor(t, verdictWait+promised)
					n.expect(t, test.want...)
				}
				if len(n.reports) != len(test.want) {
					t.Errorf("%d crashes are reported, want %d", len(n.reports), len(test.want))
				}
			})
		})
	}
}

func TestCoreFileWithoutAFatalSignalIsNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "core", coreWith(9))
		n.runtime.statuses[0].ExitCode = 137
		n.runFor(t, time.Minute)
		n.expect(t, "core Stored, snapshot", "exit, log")
		if len(n.reports) != 1 || n.reports[0].Exit == nil {
			t.Errorf("%d crashes are reported, want only the exit", len(n.reports))
		}
	})
}

func TestSecondCoreOfAProcessIsNoFurtherCrash(t *testing.T) {
	for name, want := range map[string][]string{
		"core-shop-0-1-6": {"core Stored, log", "core Stored, snapshot"},
		"core-shop-0-2-6": {"core Stored", "core Stored, log"}, // another process
	} {
		for _, restarts := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				n := newFileNode(t, name, coreWith(6))
				must(t, os.WriteFile(filepath.Join(n.dir, "core"), coreWith(11), 0o600))
				<-time.After(corequeue.ExitWait / 2) // the real clock has advanced since the first file
				n.runtime.statuses[0].FinishedAt = time.Now().UnixNano()
				if restarts {
					n.storeDown.Store(true)
					n.runFor(t, time.Minute)
					n.storeDown.Store(false)
				}
				n.runFor(t, time.Minute)
				n.expect(t, want...)
			})
		}
	}
}

func TestJoinSurvivesARestartDuringTheUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "core", coreWith(11))
		n.storeDown.Store(true)
		n.runFor(t, promised)
		n.expect(t, "core Pending")
		<-time.After(5 * time.Minute)
		n.runtime.runs = nil // the kubelet has removed the container and its log
		n.runtime.log = ""
		n.storeDown.Store(false)
		n.runFor(t, time.Minute)
		n.expect(t, "core Stored, log")
	})
}

func TestJoinedExitCountsOnceThroughALongOutage(t *testing.T) {
	for name, start := range map[string]func(*testing.T) *fileNode{
		"directory": func(t *testing.T) *fileNode { return newFileNode(t, "core", coreWith(11)) },
		"volume": func(t *testing.T) *fileNode {
			n := newFileNode(t, "other", nil)
			n.collectCore(t, n.volumeMeta("app"))
			return n
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := start(t)
				n.logged = "Go panic"
				n.storeDown.Store(true)
				n.runFor(t, corequeue.HoldTime+time.Minute)
				n.runtime.runs = nil // the kubelet has removed the container and its log
				n.runtime.log = ""
				n.identity.err = identity.ErrUnavailable
				n.runFor(t, 2*verdictWait)
				n.expect(t, "core Pending, trace")
				n.storeDown.Store(false)
				n.runFor(t, time.Minute)
				n.expect(t, "core Stored, trace, log")
				if left := n.waitingFiles(t); len(n.reports) != 1 || left != "" {
					t.Errorf("%d crashes are reported, and the spool has the exit %q; want one report and no exit", len(n.reports), left)
				}
			})
		})
	}
}

func TestCoreFileThatIsLostDuringARestartDoesNotHideItsExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "core", coreWith(11))
		n.storeDown.Store(true)
		n.runFor(t, promised)
		must(t, os.Remove(filepath.Join(n.dir, "core")))
		n.runtime.runs = nil
		for range 2 {
			n.runFor(t, promised)
			n.expect(t, "core Missing", "exit, log")
		}
	})
}

func TestExitWithADamagedJoinBeginsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "core", coreWith(11))
		n.storeDown.Store(true)
		n.runFor(t, promised)
		damaged := strings.Replace(n.waitingFiles(t), `"record":`, `"other":`, 1)
		must(t, os.WriteFile(filepath.Join(n.spool.Path(), "exits", n.runtime.runs[0].ContainerID+".json"), []byte(damaged), 0o600))
		n.storeDown.Store(false)
		n.runFor(t, time.Minute)
		n.expect(t, "core Stored, log")
	})
}

func TestJoinedExitWaitsForTheListOfPodsAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "core", coreWith(11))
		n.storeDown.Store(true)
		n.runFor(t, promised)
		n.storeDown.Store(false)
		n.unlisted.Store(true)
		time.AfterFunc(2*verdictWait, func() { n.unlisted.Store(false) })
		n.runFor(t, 3*verdictWait)
		n.expect(t, "core Stored, log")
	})
}

func TestJoinedFileStaysWithItsExitAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "other", nil)
		m := n.volumeMeta("app")
		m.Collected.Writers = append(m.Collected.Writers, "proxy")
		n.collectCore(t, m)
		n.storeDown.Store(true)
		n.runFor(t, promised)

		// Another writer of the volume has ended too, and the joined exit is tried after a slow
		// one.
		other, _ := n.runtime.end("shop", "proxy", 139, "Error")
		other.Created = time.Now().Add(-time.Hour)
		n.runtime.statuses[1].FinishedAt = m.CrashTime
		n.attemptDelay = map[string]time.Duration{"app": 2 * corequeue.ExitWait}
		n.storeDown.Store(false)
		n.runFor(t, time.Minute)
		n.expect(t, "core Stored, log", "exit, log")
		if len(n.reports) != 2 || n.reports[1].Exit == nil || n.reports[1].Exit.Name != "proxy" {
			t.Errorf("%d crashes are reported, want the core once, and then the exit of the other container", len(n.reports))
		}
	})
}

func TestReplacedCoreFileDoesNotKeepItsDiskSpaceThroughAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "core", coreWith(11))
		n.storeDown.Store(true)
		time.AfterFunc(promised, func() { must(t, os.Remove(filepath.Join(n.dir, "core"))) })
		n.runFor(t, corequeue.HoldTime+time.Minute)
		n.expect(t, "core Missing", "exit, log")
	})
}

func TestCoreFileWaitsForACoreFromAVolumeOnlyForALimitedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "core", coreWith(11))
		n.options = append(n.options, func(o *testOptions) { o.Collecting = func(string, time.Time) bool { return true } })
		n.runFor(t, collectWait+promised)
		n.expect(t, "core Stored, log")
	})
}

func TestCoreFromAVolumeIsJoinedAfterAnOutageOfTheAPIServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "other", nil)
		m := n.volumeMeta("app")
		var copied atomic.Bool
		back := time.Now().Add(2 * collectWait)
		n.identity.result.Unconfirmed = true
		n.options = append(n.options, func(o *testOptions) {
			o.Collecting = func(string, time.Time) bool { return !copied.Load() }
			o.confirm = func(_ context.Context, c identity.Container, _ time.Time) (identity.Container, error) {
				if time.Now().Before(back) {
					return c, identity.ErrUnavailable
				}
				c.Unconfirmed = false
				return c, nil
			}
		})
		time.AfterFunc(time.Until(back)+promised+time.Millisecond, func() { n.collectCore(t, m); copied.Store(true) })
		n.runFor(t, time.Until(back)+time.Minute)
		n.expect(t, "core Stored, log")
	})
}

func TestChangedCoreFileDoesNotHideItsExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "core", coreWith(11))
		n.storeDown.Store(true)
		time.AfterFunc(promised, func() { must(t, os.Truncate(filepath.Join(n.dir, "core"), 1)) })
		n.runFor(t, time.Minute)
		n.expect(t, "core Missing", "exit, log")
	})
}

func TestNextCoreWithTheSameNameLosesNoCore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFileNode(t, "core", coreWith(11))
		n.storeDown.Store(true)
		time.AfterFunc(promised, func() { // like the kernel
			name := filepath.Join(n.dir, "core")
			must(t, errors.Join(os.Remove(name), os.WriteFile(name, coreWith(8), 0o600)))
			n.storeDown.Store(false)
		})
		n.runFor(t, 5*time.Minute)
		n.expect(t, "core Stored", "core Stored, log")
		for _, d := range storagetest.Dumps(t, n.bucket) {
			signal := map[bool]int32{true: 11, false: 8}[d.Status.Context != nil]
			if want := fmt.Sprintf("%x", sha256.Sum256(coreWith(signal))); d.Status.SHA256 != want {
				t.Errorf("the core with signal %d has the checksum %s, want %s", signal, d.Status.SHA256, want)
			}
		}
	})
}

func TestWorkersThatReplaceTheirCoreLoseNone(t *testing.T) {
	for _, storeDown := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := newFileNode(t, "core", coreWith(11))
			n.runtime.runs = nil // the container continues
			n.storeDown.Store(storeDown)
			want := []int32{11}
			for i, signal := range []int32{8, 7, 6} {
				want = append(want, signal)
				time.AfterFunc(time.Duration(i+1)*2100*time.Millisecond, func() {
					name := filepath.Join(n.dir, "core")
					must(t, errors.Join(os.Remove(name), os.WriteFile(name, coreWith(signal), 0o600), os.Chtimes(name, time.Time{}, time.Now())))
				})
			}
			if storeDown { // the replaced files must not fill the disk
				want = slices.Delete(want, corequeue.MaxVersions, len(want)-1)
			}
			time.AfterFunc(time.Minute, func() { n.storeDown.Store(false) })
			n.runFor(t, 2*time.Minute)
			var got []int32
			for _, d := range storagetest.Dumps(t, n.bucket) {
				got = append(got, d.Spec.Process.Signal)
			}
			if !slices.Equal(got, want) || n.opts.Queue.Len() != 0 {
				t.Errorf("the stored cores have the signals %v, and %d files are open; want %v and none", got, n.opts.Queue.Len(), want)
			}
		})
	}
}

func TestExitWaitsForTheCopyOfItsCoreFromAVolume(t *testing.T) {
	for name, test := range map[string]struct {
		writer   string
		snapshot bool
		want     []string
	}{
		"core":                        {"app", false, []string{"core Stored, log"}},
		"volume of another container": {"proxy", false, []string{"core Stored", "exit, log"}},
		"snapshot":                    {"app", true, []string{"core Stored, snapshot", "exit, log"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newFileNode(t, "other", nil)
				var copied atomic.Bool
				n.options = append(n.options, func(o *testOptions) { o.Collecting = func(string, time.Time) bool { return !copied.Load() } })
				m := n.volumeMeta(test.writer)
				m.Snapshot = test.snapshot
				time.AfterFunc(2*time.Minute+time.Millisecond, func() { n.collectCore(t, m); copied.Store(true) })
				n.runFor(t, 3*time.Minute)
				n.expect(t, test.want...)
			})
		})
	}
}
