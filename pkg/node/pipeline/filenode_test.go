// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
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
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/linux/corename"
	"example.io/coredump/pkg/node/pod/exits"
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
