// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"
	"k8s.io/component-base/metrics/testutil"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/ktesting"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/storage"
	filestore "example.io/coredump/pkg/storage/drivers/file"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

var (
	// wholeCore is larger than the buffer of a pipe.
	wholeCore = corefiletest.Core(1<<20, 7)
	// cut is the outcome of a capture with some space.
	cut = spool.Outcome{Answered: true, Truncated: spool.ReasonNoSpace, PromisedSize: int64(len(wholeCore))}
)

// directNode is a fixture with direct uploads to a bucket.
type directNode struct {
	*fixture
	bucket *storagetest.Faulty
	// stream replaces the upload if it is not nil.
	stream func(context.Context) error
	log    ktesting.Buffer
	ctx    context.Context
}

func newDirectNode(t *testing.T) *directNode {
	t.Helper()
	dir, err := filestore.Open(required.MemoryDir(t), filestore.Options{})
	must(t, err)
	logger := ktesting.NewLogger(t, ktesting.NewConfig(ktesting.BufferLogs(true), ktesting.Verbosity(0)))
	n := &directNode{bucket: &storagetest.Faulty{Bucket: dir}, ctx: klog.NewContext(t.Context(), logger)}
	n.log = logger.GetSink().(ktesting.Underlier).GetBuffer()
	pool := sync.OnceValue(func() *upload.Pool { // its goroutine would outlive a synctest.Test
		return upload.New(storage.NewDumps(n.bucket), upload.Options{Codec: storage.CodecNone})
	})
	n.fixture = newFixture(t, func(o *testOptions) {
		o.DirectUploads = true
		o.stream = func(ctx context.Context, d upload.Dump) error {
			if n.stream != nil {
				return n.stream(ctx)
			}
			return pool().Stream(ctx, d)
		}
	})
	n.identity.result.NamespaceLabels = map[string]string{admission.KeyStoreModules: admission.Enabled}
	return n
}

// heldCrash is a crash after its second decision.
type heldCrash struct {
	w       *spool.Writer
	request *ipc.Request
	second  capture.Decision
	// outcome is that of the capture.
	outcome spool.Outcome
}

// hold begins a crash that ends with the outcome. root is the root directory of its process, or
// nil.
func (n *directNode) hold(t *testing.T, o spool.Outcome, root *os.File) *heldCrash {
	t.Helper()
	n.pid++
	m := newMeta()
	m.HostPID = n.pid
	w, err := n.spool.Create(spool.NewName(m))
	must(t, err)
	must(t, w.WriteMeta(m))
	c := &heldCrash{w: w, request: &ipc.Request{Entry: w.Name(), Meta: *m, Root: root}, outcome: o}
	if first := n.Decide(n.ctx, c.request); first.Provisional {
		c.outcome.Answered = false
		c.outcome.Provisional = true
	}
	n.open(t, c.request)
	if o.Suppressed != "" {
		must(t, w.WriteFile(spool.NoSpaceFile, nil))
	}
	c.second = n.tracedWith(t, w, c.request, segfault())
	return c
}

// offer starts the direct upload of wholeCore, and returns the pipe for it.
func (n *directNode) offer(t *testing.T, c *heldCrash) *os.File {
	t.Helper()
	if !c.second.Direct {
		t.Fatalf("the second decision is %+v, want Direct", c.second)
	}
	r, w, err := os.Pipe()
	must(t, err)
	n.Upload(c.request, r, int64(len(wholeCore)))
	return w
}

// finish writes to the pipe, ends the capture, and returns the outcome that the scan finds.
func (n *directNode) finish(t *testing.T, c *heldCrash, pipe *os.File, core []byte) *spool.Outcome {
	t.Helper()
	_, _ = pipe.Write(core) // fails if the node handler refuses the core
	must(t, pipe.Close())
	o, err := n.end(t, c.w, c.request, c.outcome).Outcome()
	must(t, err)
	return o
}

// upload handles a crash, and writes core to the pipe.
func (n *directNode) upload(t *testing.T, o spool.Outcome, core []byte) *spool.Outcome {
	t.Helper()
	c := n.hold(t, o, nil)
	return n.finish(t, c, n.offer(t, c), core)
}

// counted returns a function that fails the test unless the attempts with a result have grown by n.
func counted(t *testing.T, result string, n float64) (check func()) {
	t.Helper()
	value := func() float64 {
		v, err := testutil.GetCounterMetricValue(directTotal.WithLabelValues(result))
		must(t, err)
		return v
	}
	before := value()
	return func() {
		t.Helper()
		if got := value() - before; got != n {
			t.Errorf("%v attempts have the result %s, want %v", got, result, n)
		}
	}
}

// checkUnchanged fails the test unless no dump is stored, and the entry has its own outcome.
func (n *directNode) checkUnchanged(t *testing.T, got *spool.Outcome, want spool.Outcome, reason string) {
	t.Helper()
	if got.Stored || got.Truncated != want.Truncated || got.Suppressed != want.Suppressed {
		t.Errorf("outcome = %+v, want %+v", got, want)
	}
	if dumps := storagetest.Dumps(t, n.bucket.Bucket); len(dumps) != 0 {
		t.Errorf("%d dumps are stored, want none", len(dumps))
	}
	if log := n.log.String(); !strings.Contains(log, "Failed to upload a core") || !strings.Contains(log, reason) {
		t.Errorf("the log lacks the failure with the reason %q:\n%s", reason, log)
	}
}

// onlyDump returns the stored dump and its core. It fails the test unless there is exactly one.
func (n *directNode) onlyDump(t *testing.T) (*v1alpha1.CoreDump, []byte) {
	t.Helper()
	dumps := storagetest.Dumps(t, n.bucket.Bucket)
	if len(dumps) != 1 {
		t.Fatalf("%d dumps are stored, want one:\n%s", len(dumps), n.log)
	}
	key := storage.Key{Namespace: "shop", Pod: "checkout", Container: "app", ID: strings.TrimPrefix(dumps[0].Name, "checkout.app.")}
	return dumps[0], storagetest.Read(t, n.bucket, key.Body(storage.CodecNone))
}

func TestDirectUploadStoresTheWholeCore(t *testing.T) {
	for name, outcome := range map[string]spool.Outcome{"truncated": cut, "without space": lost} {
		t.Run(name, func(t *testing.T) {
			n := newDirectNode(t)
			defer counted(t, "uploaded", 1)()
			n.upload(t, outcome, wholeCore)
			dump, core := n.onlyDump(t)
			st := dump.Status
			if !bytes.Equal(core, wholeCore) || st.Truncated || st.Size != st.PromisedSize {
				t.Errorf("the dump has the status %+v, want the bytes of the pipe and no truncation", st)
			}
			if st.Context == nil || dump.Spec.ClusterUID != "cluster-1" || dump.Spec.Process.DumpMilliseconds <= 0 || len(n.stored) != 1 {
				t.Errorf("the dump is %+v with %d programs, want its context, cluster, hold and program", dump, len(n.stored))
			}
			if cores := n.published(t); len(cores) != 0 || n.ready(t) != 0 {
				t.Errorf("the scan offers %d cores and leaves %d entries, want none", len(cores), n.ready(t))
			}
			if o := n.reports[0].Outcome; len(n.reports) != 1 || o.Truncated != "" || o.Suppressed != "" || o.Size != st.Size {
				t.Errorf("%d reports, the first with %+v; want one of the whole core", len(n.reports), o)
			}
			if core := n.store.last.Status.Core; core.State != v1alpha1.CoreStored || core.Size != st.Size {
				t.Errorf("the last record has the core %+v, want the stored one", core)
			}
		})
	}
}

func TestDirectUploadsCountForTheLimitOfRepeats(t *testing.T) {
	n := newDirectNode(t)
	n.upload(t, lost, wholeCore)
	n.upload(t, cut, wholeCore)
	if d := n.hold(t, lost, nil).second; d.Reason != spool.ReasonRepeated || d.Direct || n.admitter.Counts(checkoutPod).Kept != 2 {
		t.Errorf("the third crash gets the decision %+v, with the counts %+v; want a repeat of two", d, n.admitter.Counts(checkoutPod))
	}
}

// The pipe has less than minPart.
func TestShortPipeIsNotStored(t *testing.T) {
	for name, outcome := range map[string]spool.Outcome{"truncated": cut, "without space": lost} {
		t.Run(name, func(t *testing.T) {
			n := newDirectNode(t)
			defer counted(t, "failed", 1)()
			outcome.Error = "direct upload: too slow"
			n.checkUnchanged(t, n.upload(t, outcome, wholeCore[:len(wholeCore)-1]), outcome, outcome.Error)
			hasCore := outcome.Suppressed == ""
			if cores := n.published(t); len(cores) == 1 != hasCore || len(n.stored) == 1 != hasCore {
				t.Errorf("%d cores and %d programs are published, want one of each: %t", len(cores), len(n.stored), hasCore)
			}
		})
	}
}

func TestFailureOfAnyRequestLeavesTheTruncatedCore(t *testing.T) {
	for _, suffix := range []string{".context.tar.zst", ".core", ".json"} {
		n := newDirectNode(t)
		n.bucket.Before = func(op storagetest.Op, key string) error {
			if op == storagetest.OpPut && strings.HasSuffix(key, suffix) {
				return storage.ErrUnavailable
			}
			return nil
		}
		n.checkUnchanged(t, n.upload(t, cut, wholeCore), cut, storage.ErrUnavailable.Error())
		if cores := n.published(t); len(cores) != 1 {
			t.Errorf("after a failure of %s, %d cores wait, want the truncated one", suffix, len(cores))
		}
	}
}

func TestStoreThatHangsGetsTimeOnlyAfterTheLastByte(t *testing.T) {
	const size = 100
	for _, written := range []int64{size - 1, size} {
		r, w, err := os.Pipe()
		must(t, err)
		defer r.Close()
		core := &pipedCore{pipe: r, size: size, progress: func() {}}
		_, err = w.Write(make([]byte, written))
		must(t, err)
		_, err = io.ReadFull(core, make([]byte, size/2))
		must(t, err)
		if _, closed := core.sent(); closed {
			t.Error("the pipe counts as closed while the capture still writes")
		}
		must(t, w.Close())
		if got, closed := core.sent(); got != written || !closed {
			t.Errorf("sent = %d, %t; want %d of %d bytes", got, closed, written, size)
		}
	}
	n := newDirectNode(t)
	n.stream = func(ctx context.Context) error { <-ctx.Done(); return context.Cause(ctx) }
	n.checkUnchanged(t, n.upload(t, cut, wholeCore[:size]), cut, errShort.Error())
}

func TestNothingLeavesTheNodeAgainstItsConfirmedSettings(t *testing.T) {
	for name, c := range map[string]struct {
		labels         map[string]string
		result, reason string
	}{
		"no answer":  {nil, "failed", identity.ErrUnavailable.Error()},
		"opted out":  {disabled, "refused", spool.ReasonOptedOut.Text()},
		"small size": {map[string]string{admission.KeyMaxSize: "500Ki"}, "refused", spool.ReasonTooLarge.Text()},
		"no dumps":   {map[string]string{admission.KeyMaxPerHour: "1"}, "refused", spool.ReasonRateLimit.Text()},
	} {
		t.Run(name, func(t *testing.T) {
			n := newDirectNode(t)
			n.admitter.Count(checkout().AdmissionPod(), spool.Outcome{Size: 1})
			n.identity.result.Unconfirmed = true
			n.identity.labels = c.labels
			defer counted(t, c.result, 1)()
			n.checkUnchanged(t, n.upload(t, lost, wholeCore), lost, c.reason)
			if calls := n.bucket.Calls(); len(calls) != 0 || len(n.stored) != 0 {
				t.Errorf("the store got the requests %v and %d programs, want none", calls, len(n.stored))
			}
		})
	}
}

func TestDirectUploadWaitsForThePodAndItsSettings(t *testing.T) {
	n := newDirectNode(t)
	n.identity.errs = []error{identity.ErrUnavailable}
	n.identity.result.Unconfirmed = true
	n.identity.labels = map[string]string{admission.KeyMaxSize: "2Mi"}
	if o := n.upload(t, cut, wholeCore); !o.Stored {
		t.Errorf("outcome = %+v, want a stored core:\n%s", o, n.log)
	}
	n.identity.labels = disabled // too late
	if cores := n.published(t); len(cores) != 0 || n.store.last.Status.Core.State != v1alpha1.CoreStored {
		t.Errorf("the scan offers %d cores, and records %+v; want none, and the stored one", len(cores), n.store.last.Status.Core)
	}
}

func TestUnknownPodGetsNoDirectUpload(t *testing.T) {
	n := newDirectNode(t)
	n.identity.err = identity.ReasonExited
	n.checkUnchanged(t, n.upload(t, cut, wholeCore), cut, "unknown")
}

func TestDirectUploadThatGetsNoTurnIsNotAFailure(t *testing.T) {
	n := newDirectNode(t)
	defer counted(t, "busy", 4)()
	must(t, n.streaming.Acquire(t.Context(), 1))
	for range 4 {
		n.checkUnchanged(t, n.upload(t, lost, wholeCore[:100]), lost, errBusy.Error())
	}
	n.streaming.Release(1)
	if o := n.upload(t, lost, wholeCore); !o.Stored {
		t.Errorf("the next crash has the outcome %+v, want a stored core", o)
	}
}

func TestNoFourthDirectUploadAfterThreeFailures(t *testing.T) {
	n := newDirectNode(t)
	n.stream = func(context.Context) error { return storage.ErrUnavailable }
	defer counted(t, "failed", 3)()
	defer counted(t, "refused", 2)()
	for range 3 {
		n.upload(t, lost, wholeCore)
	}
	n.stream = nil // the store works again
	for range 2 {
		n.checkUnchanged(t, n.upload(t, lost, wholeCore), lost, "too many direct uploads")
	}
}

func TestSimultaneousDirectUploadsTakeTurns(t *testing.T) {
	n := newDirectNode(t)
	n.opts.Admitter = admission.New(admission.Config{Capture: true, MaxSize: 1 << 30, MaxPerHour: 10, MaxConcurrent: 16})
	stream := n.fakes.stream
	var running atomic.Int32
	n.fakes.stream = func(ctx context.Context, d upload.Dump) error {
		defer running.Add(-1)
		if running.Add(1) > 1 {
			t.Error("two direct uploads run at once")
		}
		return stream(ctx, d)
	}
	pipes := map[*heldCrash]*os.File{}
	for range 8 {
		c := n.hold(t, lost, nil)
		pipes[c] = n.offer(t, c)
	}
	var captures sync.WaitGroup
	for _, pipe := range pipes {
		captures.Go(func() {
			_, _ = pipe.Write(wholeCore) // the outcome shows a refusal
			pipe.Close()
		})
	}
	captures.Wait()
	for c := range pipes {
		if o, err := n.end(t, c.w, c.request, c.outcome).Outcome(); err != nil || !o.Stored {
			t.Errorf("a crash has the outcome %+v, %v; want a stored core", o, err)
		}
	}
	if dumps := storagetest.Dumps(t, n.bucket.Bucket); len(dumps) != len(pipes) {
		t.Errorf("%d dumps are stored, want %d", len(dumps), len(pipes))
	}
}

// Otherwise, the cores of a neighbor could leave a workload without direct uploads for an hour.
func TestDirectUploadWhoseTurnComesTooLateIsNotAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newDirectNode(t)
		defer counted(t, "busy", 1)()
		n.stream = func(context.Context) error { return errShort }
		must(t, n.streaming.Acquire(t.Context(), 1))
		c := n.hold(t, lost, nil)
		pipe := n.offer(t, c)
		synctest.Wait()
		n.streaming.Release(1)
		synctest.Wait()
		n.checkUnchanged(t, n.finish(t, c, pipe, nil), lost, errBusy.Error())
	})
}

func TestNoDirectUploadIfItIsTurnedOff(t *testing.T) {
	if _, _, d := newFixture(t).tracedWithoutSpace(t); d.Action != capture.Keep || d.Direct {
		t.Errorf("the second decision is %+v, want Keep without Direct", d)
	}
}

func TestCopyAfterADirectUploadHasOnlyTheCoreOfTheNode(t *testing.T) {
	required.Root(t, "using the credentials of a process needs root")
	for want, outcome := range map[string]spool.Outcome{"": cut, podcopy.ReasonNoSpace: lost} {
		n := newDirectNode(t)
		n.identity.result.Annotations = map[string]string{podcopy.Annotation: "/data/core"}
		root := onDisk(t)
		must(t, os.Mkdir(filepath.Join(root, "data"), 0o700))
		dir, err := os.OpenFile(root, unix.O_PATH|unix.O_DIRECTORY, 0)
		must(t, err)
		defer dir.Close()
		c := n.hold(t, outcome, dir)
		n.finish(t, c, n.offer(t, c), wholeCore)
		n.scanOnce(t)
		_, err = os.Stat(filepath.Join(root, "data/core"))
		if got := n.reports[0].Copy; got == nil || got.Reason != want || errors.Is(err, os.ErrNotExist) != (want != "") {
			t.Errorf("the copy has the result %+v, and Stat returns %v; want the reason %q", got, err, want)
		}
	}
}
