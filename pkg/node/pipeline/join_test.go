// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/corequeue"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/linux/corename"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish/crashrecord"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/storage"
	filestore "example.io/coredump/pkg/storage/drivers/file"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// fileNode is a node in mode file, on which a container has written a core file and has ended.
type fileNode struct {
	*fixture
	runtime fakeRuntime
	files   *dumpdir.Source
	// dir is the directory of the container.
	dir       string
	bucket    storage.Bucket
	storeDown atomic.Bool
	// unlisted is true while the pods of the node are unknown.
	unlisted atomic.Bool
	// logged is the error of the trace in the log, or "".
	logged   string
	logLines int
	options  []func(*testOptions)
	// attemptDelay precedes each attempt for an exit, by the name of its container.
	attemptDelay map[string]time.Duration
}

func coreWith(signal int32) []byte {
	return corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: signal, PID: 1, Comm: "shop", Threads: []corefiletest.Thread{{TID: 1}},
	})
}

func newFileNode(t *testing.T, name string, core []byte) *fileNode {
	t.Helper()
	dir := required.MemoryDir(t)
	n := &fileNode{dir: filepath.Join(dir, "shop/checkout/app"), logLines: 10}
	must(t, errors.Join(os.MkdirAll(n.dir, 0o700), os.WriteFile(filepath.Join(n.dir, name), core, 0o600)))
	written, err := os.Stat(filepath.Join(n.dir, name))
	must(t, err)
	<-time.After(time.Until(written.ModTime()) + time.Second) // sets the clock of synctest

	root, err := dumpdir.OpenRoot(dir)
	must(t, err)
	t.Cleanup(func() { root.Close() })
	template, err := corename.ParseTemplate("core-%e-%t-%p-%s")
	must(t, err)
	n.files = dumpdir.New(root, dumpdir.Options{Rules: dumpdir.Rules{Template: template, ByContent: true, MaxSize: 1 << 30}, Pods: n})
	store, err := filestore.Open(required.MemoryDir(t), filestore.Options{})
	must(t, err)
	n.bucket = &storagetest.Faulty{Bucket: store, Before: func(op storagetest.Op, key string) error {
		if op == storagetest.OpPut && strings.HasPrefix(key, "shop/") && n.storeDown.Load() {
			return storage.ErrUnavailable
		}
		return nil
	}}
	n.fixture = newFixture(t)
	n.identity.result.Restarts = true
	n.runtime.log = "pricing order 1042"
	run, _ := n.runtime.end("shop", "app", 139, "Error")
	run.Pod = "checkout"
	run.Created = time.Now().Add(-time.Hour)
	return n
}

// Identify implements dumpdir.Pods.
func (*fileNode) Identify(_ context.Context, d *v1alpha1.CoreDump) (dumpdir.Owner, error) {
	c := checkout()
	c.Verified = false
	c.Fill(d)
	return nil, nil // without a Cluster, the source does not use the owner
}

// Annotations implements dumpdir.Pods.
func (n *fileNode) Annotations(_, _, _ string) ([]string, bool) { return nil, !n.unlisted.Load() }

func (*fileNode) LoopCoreRemoved(context.Context, dumpdir.PathIdentity, string, time.Time) {}

// volumeMeta describes a core that a container has written into an emptyDir before its end.
func (n *fileNode) volumeMeta(writer string) *spool.Meta {
	return &spool.Meta{
		Mode: "file", CrashTime: n.runtime.statuses[0].FinishedAt, Verified: true,
		Collected: &spool.Collected{PodUID: podUID, Writers: []string{writer}, Volume: "dumps", File: "core"},
	}
}

// collectCore adds such a core to the spool.
func (n *fileNode) collectCore(t *testing.T, m *spool.Meta) {
	t.Helper()
	w, err := capture.NewEntry(n.spool, spool.Quota{}, m)
	must(t, err)
	must(t, errors.Join(w.WriteFile(spool.CoreFile, coreWith(11)), checkout().Save(w.Entry), w.Finish(spool.Outcome{Size: 1, Answered: true})))
	must(t, os.Chtimes(filepath.Join(n.spool.ReadyPath(), w.Name(), spool.OutcomeFile), time.Time{}, time.Now()))
}

// runFor runs a new node handler. It imitates the scans, because inotify would stop the clock.
func (n *fileNode) runFor(t *testing.T, d time.Duration) {
	t.Helper()
	pool := upload.New(storage.NewDumps(n.bucket), upload.Options{Workers: 1, MaxSize: 1 << 30, MaxBackoff: 5 * time.Second})
	n.recordExits(t, &n.runtime, n.logged, append(n.options, func(o *testOptions) {
		o.Files = n.files
		o.offer = pool.Offer
		o.lacksCores = true
		o.Exits.KeepsText = true
	})...)
	var err error
	crashes := storage.NewCrashes(n.bucket)
	n.recorder, err = crashrecord.New(n.opts.Exits.Ledger, crashes, crashrecord.Options{LogLines: n.logLines})
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	scan := func() {
		must(t, n.scan(ctx))
		all, _ := n.files.HoldLast(ctx, dumpdir.PathIdentity{Namespace: "shop"}, 1000, func(*dumpdir.Dump) bool { return true })
		for _, d := range all {
			d.Release()
			n.opts.Queue.Offer(d)
		}
	}
	scan()
	var loops sync.WaitGroup
	loops.Go(func() { _ = pool.Run(ctx) })
	loops.Go(func() {
		n.opts.Exits.Run(ctx, func(e *exits.Exit) exits.Attempt {
			attempt := n.Handler.Exited(e)
			return func(ctx context.Context) error {
				<-time.After(n.attemptDelay[e.Name])
				return attempt(ctx)
			}
		})
	})
	for ctx.Err() == nil {
		<-time.After(time.Second)
		scan()
	}
	loops.Wait()
	must(t, n.recorder.Finish(t.Context()))
}

// expect compares the stored crashes with their descriptions, in alphabetical order.
func (n *fileNode) expect(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	crashes := storage.NewCrashes(n.bucket)
	for obj, err := range crashes.Records(t.Context(), storage.Scope{Namespace: "shop"}, "") {
		must(t, err)
		l, err := crashes.Read(t.Context(), obj)
		must(t, errors.Join(err, l.Err))
		c := l.Record
		line := fmt.Sprint("core ", c.Status.Core.State)
		if c.Spec.Process.Exit != nil {
			line = "exit"
		} else if f := c.Spec.Capture; f.Mode == v1alpha1.CaptureFile && f.Volume == "" &&
			f.Identity != v1alpha1.IdentityClaimed {
			t.Errorf("the identity of a core file is %q, want claimed", c.Spec.Capture.Identity)
		}
		if strings.Contains(text.Sentence("", c.Status.Summary), "Go panic in render") {
			line += ", trace"
		}
		if c.Spec.Process.Snapshot {
			line += ", snapshot"
		}
		hasLog := func(d *v1alpha1.CoreDump) bool { return d.Name == c.Name && d.Status.Context != nil }
		if c.Status.Log == v1alpha1.LogStored || slices.ContainsFunc(storagetest.Dumps(t, n.bucket), hasLog) {
			line += ", log"
		}
		got = append(got, line)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the stored crashes are %q, want %q", got, want)
	}
}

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
