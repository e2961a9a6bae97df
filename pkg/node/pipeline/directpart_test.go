// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"bytes"
	"context"
	"io"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/storage"
)

// lowerMinPart lets half of wholeCore suffice until the end of the test, and returns that half.
func lowerMinPart(t *testing.T) []byte {
	before := minPart
	if before != capture.DefaultConfig().CutSize {
		t.Errorf("a beginning needs %d bytes, want the default size of a truncated core", before)
	}
	t.Cleanup(func() { minPart = before })
	minPart = int64(len(wholeCore) / 2)
	return wholeCore[:minPart]
}

func TestBeginningOfADirectUploadIsStoredWithItsReason(t *testing.T) {
	half := lowerMinPart(t)
	for ended, want := range map[spool.Reason]spool.Reason{
		spool.ReasonKilled: spool.ReasonKilled, spool.ReasonSlowUpload: spool.ReasonSlowUpload, "": spool.ReasonAbandoned,
	} {
		t.Run(string(want), func(t *testing.T) {
			n := newDirectNode(t)
			defer counted(t, "truncated", 1)()
			defer counted(t, "uploaded", 0)()
			outcome := lost
			outcome.DirectEnded = ended
			outcome.Error = "the details"
			n.upload(t, outcome, half)
			dump, core := n.onlyDump(t)
			st := dump.Status
			if !bytes.Equal(core, half) {
				t.Error("the stored core differs from the bytes of the pipe")
			}
			if !st.Truncated || st.TruncatedReason != want.Text() || st.Size != minPart || st.PromisedSize != int64(len(wholeCore)) {
				t.Errorf("the dump has the status %+v, want half of the core, and the reason %s", st, want)
			}
			if cores := n.published(t); len(cores) != 0 || n.ready(t) != 0 {
				t.Errorf("the scan offers %d cores and leaves %d entries, want none", len(cores), n.ready(t))
			}
			if o := n.reports[0].Outcome; o.Truncated != want || o.Suppressed != "" || o.Size != st.Size || o.Error != outcome.Error {
				t.Errorf("the Event has the outcome %+v, want that of the truncated core", o)
			}
			if core := n.store.last.Status.Core; core.State != v1alpha1.CoreStored {
				t.Errorf("the last record has the core %+v, want a stored one", core)
			}
		})
	}
}

func TestBeginningReplacesNoOtherCoreAndHasAMinimum(t *testing.T) {
	half := lowerMinPart(t)
	n := newDirectNode(t)
	n.checkUnchanged(t, n.upload(t, cut, half), cut, "")
	n.checkUnchanged(t, n.upload(t, lost, half[:len(half)-1]), lost, "")
}

func TestTruncatedDirectUploadIsOneOfTheThreeFailures(t *testing.T) {
	half := lowerMinPart(t)
	n := newDirectNode(t)
	defer counted(t, "refused", 1)()
	for range 3 {
		n.upload(t, lost, half)
	}
	if o := n.upload(t, lost, wholeCore); o.Stored {
		t.Errorf("the fourth crash has the outcome %+v, want no attempt", o)
	}
}

// Otherwise, the cores of a neighbor could leave a workload without direct uploads for an hour.
func TestTruncatedDirectUploadThatHasWaitedIsNotAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newDirectNode(t)
		n.stream = func(context.Context) error { return nil }
		defer counted(t, "truncated", 4)()
		for range 4 {
			must(t, n.streaming.Acquire(t.Context(), 1))
			c := n.hold(t, lost, nil)
			pipe := n.offer(t, c)
			synctest.Wait()
			n.streaming.Release(1)
			synctest.Wait()
			n.finish(t, c, pipe, nil)
		}
	})
}

func TestStoreThatHangsGetsAMinuteForABeginning(t *testing.T) {
	part := lowerMinPart(t)[:100] // fits into the pipe
	minPart = int64(len(part))
	synctest.Test(t, func(t *testing.T) {
		n := newDirectNode(t)
		n.stream = func(ctx context.Context) error { <-ctx.Done(); return context.Cause(ctx) }
		began := time.Now()
		n.checkUnchanged(t, n.upload(t, lost, part), lost, errShort.Error())
		if took := time.Since(began); took != partTimeout || !n.stalls.hurries() {
			t.Errorf("the attempt has kept its turn for %v, want %v and that later crashes hurry", took, partTimeout)
		}
	})
}

func TestCrashesHurryOnlyAfterAnUploadHasStalled(t *testing.T) {
	for name, test := range map[string]struct {
		// took is the time of an upload that reads no byte, and pause the time after its start.
		took, pause time.Duration
		err         error
		want        bool
	}{
		"one request is late":       {6 * time.Second, 7 * time.Second, nil, false},
		"the store refuses":         {time.Second, 2 * time.Second, storage.ErrUnavailable, false},
		"it has not stalled yet":    {time.Minute, stallTime - time.Second, errShort, false},
		"it has stalled, and runs":  {time.Minute, 20 * time.Second, errShort, true},
		"it has stalled and failed": {30 * time.Second, time.Hour, errShort, true},
		"an hour after the failure": {30 * time.Second, time.Hour + time.Minute, errShort, false},
		"it has stalled and worked": {20 * time.Second, 21 * time.Second, nil, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newDirectNode(t)
			n.stream = func(context.Context) error { time.Sleep(test.took); return test.err } // the clock is fake
			first := n.hold(t, lost, nil)
			pipe := n.offer(t, first)
			time.Sleep(test.pause)
			next := n.hold(t, lost, nil)
			if first.second.Hurry || next.second.Hurry != test.want || n.session(next.request.Entry).decision.Hurry != test.want {
				t.Errorf("%s: the decisions are %+v and then %+v, want Hurry only in the latter: %t", name, first.second, next.second, test.want)
			}
			n.finish(t, first, pipe, nil)
			n.end(t, next.w, next.request, lost)
		})
	}
}

func TestStoredCoreEndsTheHurry(t *testing.T) {
	n := newDirectNode(t)
	n.stalls.failed = time.Now()
	n.upload(t, lost, wholeCore)
	if n.stalls.hurries() {
		t.Error("crashes still hurry after a direct upload has worked")
	}
}

func TestUploadStallsOnlyAfterItsLastRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newDirectNode(t)
		pipe := make(chan *os.File, 1)
		read, answer := make(chan struct{}), make(chan error)
		n.fakes.stream = func(_ context.Context, d upload.Dump) error {
			w := <-pipe
			for part := range slices.Chunk(wholeCore, 4096) { // each fits into the pipe
				time.Sleep(stallTime) // the clock is fake
				_, _ = w.Write(part)
				if _, err := io.ReadFull(d.(*pipedCore), make([]byte, len(part))); err != nil || n.stalls.hurries() {
					t.Errorf("crashes hurry during a slow upload, want that only after a stalled one; %v", err)
					break
				}
			}
			close(read)
			return <-answer
		}
		first := n.hold(t, lost, nil)
		w := n.offer(t, first)
		pipe <- w
		<-read
		time.Sleep(20 * time.Second)
		next := n.hold(t, lost, nil)
		if !next.second.Hurry {
			t.Errorf("the store hangs after the last byte, and the next crash gets %+v, want Hurry", next.second)
		}
		answer <- storage.ErrUnavailable
		n.finish(t, first, w, nil)
		n.end(t, next.w, next.request, lost)
	})
}
