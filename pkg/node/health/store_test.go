// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/component-base/metrics/testutil"
	"k8s.io/klog/v2"
	"k8s.io/klog/v2/ktesting"

	"example.io/coredump/pkg/storage"
)

const dumpKey = "shop/cart/app/20270101t000000z-0123456789.core.zst"

// advance moves the clock of synctest, and waits for the checks until then.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// testNode is a node handler with a fake store. Any request other than Put and Stat panics.
type testNode struct {
	storage.Bucket
	*Health
	pool fakePool

	mu     sync.Mutex
	answer func(key string) error
	checks []check
	events []string
}

// check is a write of a test object.
type check struct {
	key  string
	time time.Time
}

func always(err error) func(string) error { return func(string) error { return err } }

// rejecting returns the answers of a store that rejects the keys for which isRejected is true.
func rejecting(err error, isRejected func(key string) bool) func(string) error {
	return func(key string) error {
		if isRejected(key) {
			return err
		}
		return nil
	}
}

func isWriteTest(key string) bool { return key == "_node/write-test" }
func isOfNode(key string) bool    { return strings.HasPrefix(key, "_node/") }

// startNode returns a node after its first check.
func startNode(t *testing.T, answer func(key string) error) *testNode {
	n := &testNode{answer: answer}
	n.Health = &Health{
		Store: n, Synced: func() bool { return true }, ComponentErr: func() error { return nil },
		StoreUnavailable: func(_ context.Context, problem string) {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.events = append(n.events, problem)
		},
	}
	n.Observe(&n.pool)
	go n.WatchStore(t.Context())
	synctest.Wait()
	return n
}

func (n *testNode) Put(_ context.Context, key string, _ io.Reader, opts storage.PutOptions) (storage.Object, error) {
	n.mu.Lock()
	answer := n.answer
	if isOfNode(key) {
		n.checks = append(n.checks, check{key, time.Now()})
	}
	n.mu.Unlock()
	if opts.IfAbsent { // outside of Amazon S3, that takes a second request
		return storage.Object{}, errors.New("the write has a condition")
	}
	return storage.Object{}, answer(key)
}

func (n *testNode) Stat(_ context.Context, key string) (storage.Object, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return storage.Object{}, n.answer(key)
}

func (n *testNode) answerWith(answer func(key string) error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.answer = answer
}

// takeChecks returns the checks since the last call.
func (n *testNode) takeChecks() []check {
	n.mu.Lock()
	defer n.mu.Unlock()
	checks := n.checks
	n.checks = nil
	return checks
}

// takeEvents returns the texts of the Events since the last call.
func (n *testNode) takeEvents() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	events := n.events
	n.events = nil
	return events
}

func (n *testNode) upload(t *testing.T) {
	_, _ = n.ObservedStore().Put(t.Context(), dumpKey, strings.NewReader("core"), storage.PutOptions{})
}

// expect checks that the node is ready, or else that its error contains each part of the reason.
func (n *testNode) expect(t *testing.T, when string, reason ...string) {
	t.Helper()
	err := n.ready()
	if len(reason) == 0 && err != nil {
		t.Errorf("%s: %v, want a ready node", when, err)
	}
	for _, part := range reason {
		if !strings.Contains(fmt.Sprint(err), part) {
			t.Errorf("%s: readiness returns %v, want an error with %q", when, err, part)
		}
	}
}

func expectReachable(t *testing.T, want float64) {
	t.Helper()
	if got, err := testutil.GetGaugeMetricValue(storeReachable); err != nil || got != want {
		t.Errorf("store_reachable = %v, %v; want %v", got, err, want)
	}
}

// pauses returns the times between the writes of the usual test object.
func pauses(checks []check) (all []time.Duration) {
	checks = slices.DeleteFunc(checks, func(c check) bool { return !isWriteTest(c.key) })
	for i := 1; i < len(checks); i++ {
		all = append(all, checks[i].time.Sub(checks[i-1].time))
	}
	return all
}

func TestIdleNodeWritesOneObjectAboutDaily(t *testing.T) {
	for name, err := range map[string]error{"healthy": nil, "busy": storage.ErrBusy, "full": storage.ErrFull} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := startNode(t, always(err))
				n.expect(t, "after the first check")
				advance(4 * 24 * time.Hour)
				n.expect(t, "after four days")
				expectReachable(t, 1)
				checks := n.takeChecks()
				if slices.ContainsFunc(checks, func(c check) bool { return !isWriteTest(c.key) }) {
					t.Errorf("the node wrote %v, want only _node/write-test", checks)
				}
				all := pauses(checks)
				if len(all) < 3 || slices.Min(all) < 22*time.Hour || slices.Min(all) == slices.Max(all) {
					t.Errorf("the pauses are %v, want different ones of 22 to 26 hours", all)
				}
			})
		})
	}
}

func TestNodeThatCannotStoreIsNotReady(t *testing.T) {
	for name, tc := range map[string]struct {
		kind         error
		longestPause time.Duration
	}{
		"denied":              {storage.ErrDenied, 5 * time.Minute},
		"invalid credentials": {storage.ErrCredentials, 5 * time.Minute},
		"outage":              {storage.ErrUnavailable, time.Minute},
		"status 500":          {storage.ErrServer, time.Minute},
		"unsupported request": {storage.ErrRefused, time.Minute},
		"no bucket":           {storage.ErrNotFound, time.Minute},
		"another region":      {nil, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := startNode(t, always(&storage.Error{Op: "put", Kind: tc.kind, Err: errors.New("the reason of the store")}))
				n.expect(t, "at the start", "the reason of the store")
				expectReachable(t, 0)
				advance(time.Hour)
				all := pauses(n.takeChecks())
				if all[0] != time.Second || !slices.IsSorted(all) || slices.Max(all) != tc.longestPause {
					t.Errorf("the pauses are %v, want them to grow from 1s to %v", all, tc.longestPause)
				}
				n.answerWith(always(nil))
				advance(tc.longestPause)
				n.expect(t, "after the repair")
			})
		})
	}
}

func TestNodeIsReadySoonAfterTheStoreHasStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, always(storage.ErrUnavailable))
		advance(3*time.Second - time.Millisecond)
		n.answerWith(always(nil))
		advance(2 * time.Second)
		n.expect(t, "2 s after the start of the store")
	})
}

func TestOnlyALongOutageCausesAnEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, always(nil))
		for range 2 { // the second outage does not count the time of the first
			advance(requestPause)
			n.answerWith(always(storage.ErrUnavailable))
			n.upload(t)
			advance(storeEventDelay - time.Second)
			if events := n.takeEvents(); len(events) > 0 {
				t.Errorf("the Events %q precede storeEventDelay", events)
			}
			advance(outagePause)
			if got, want := n.takeEvents(), []string{"for 5m0s: store unavailable"}; !slices.Equal(got, want) {
				t.Errorf("the Events are %q, want %q", got, want)
			}
			n.answerWith(always(nil))
			advance(outagePause)
		}
	})
}

func TestEventDoesNotContainTheMessageOfADenial(t *testing.T) {
	for _, kind := range []error{storage.ErrDenied, storage.ErrCredentials} {
		synctest.Test(t, func(t *testing.T) {
			n := startNode(t, always(&storage.Error{Op: "put", Kind: kind, Err: errors.New("arn:aws:sts::1111")}))
			advance(2 * storeEventDelay)
			events := strings.Join(n.takeEvents(), "\n")
			if !strings.Contains(events, kind.Error()) || strings.Contains(events, "arn:") {
				t.Errorf("the Events are %q, want %q without the account", events, kind)
			}
		})
	}
}

func TestStoredDumpCountsAsAPassedCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, always(storage.ErrUnavailable))
		n.answerWith(always(nil))
		n.takeChecks()
		for range 4 {
			n.upload(t)
			n.expect(t, "after an upload")
			advance(StoreInterval / 2)
		}
		if checks := n.takeChecks(); len(checks) > 0 {
			t.Errorf("a node that stores dumps also wrote %v", checks)
		}
	})
}

func TestFailedUploadsCauseOneCheckAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, rejecting(storage.ErrCorrupt, func(key string) bool { return key == dumpKey }))
		for range 10 * 60 {
			n.upload(t)
			advance(time.Second)
		}
		if got, want := pauses(n.takeChecks()), slices.Repeat([]time.Duration{time.Minute}, 10); !slices.Equal(got, want) {
			t.Errorf("the pauses between the checks are %v, want %v", got, want)
		}
	})
}

// An upload first looks for its description.
func TestFailedStatCausesACheckUnlessTheObjectIsMissing(t *testing.T) {
	for err, wantsCheck := range map[error]bool{
		storage.ErrUnavailable: true, storage.ErrCredentials: true, storage.ErrNotFound: false, storage.ErrDenied: false,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := startNode(t, always(nil))
			advance(10 * time.Minute)
			n.takeChecks()
			n.answerWith(always(err))
			_, _ = n.ObservedStore().Stat(t.Context(), dumpKey)
			advance(time.Second)
			if checks := n.takeChecks(); (len(checks) > 0) != wantsCheck {
				t.Errorf("%v causes the checks %v, want a check: %v", err, checks, wantsCheck)
			}
		})
	}
}

func TestPassedCheckDoesNotClearARejectedUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, always(nil))
		n.pool.accessErr = storage.ErrFull
		advance(StoreInterval + storeJitter)
		n.expect(t, "after passed checks", "rejects uploads", "full")
	})
}

func TestStoreThatOnlyForbidsReplacingIsHealthy(t *testing.T) {
	for name, err := range map[string]error{"denial": storage.ErrDenied, "other status": errors.New("object is protected")} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := startNode(t, rejecting(err, isWriteTest))
				n.expect(t, "at the start")
				advance(3 * StoreInterval)
				n.expect(t, "after three days")
				checks := n.takeChecks()
				if len(checks) > 5 {
					t.Errorf("%d writes in three days, want at most 5", len(checks))
				}
				if added := slices.DeleteFunc(checks, func(c check) bool { return isWriteTest(c.key) }); len(added) != 1 {
					t.Errorf("the node has added the objects %v, want one", added)
				}
				n.answerWith(always(storage.ErrCredentials))
				advance(StoreInterval + storeJitter)
				n.expect(t, "after the credentials have expired", "does not accept the credentials")
			})
		})
	}
}

// A store can answer so if a key has too many versions.
func TestServerErrorForTheTestObjectAloneIsNotAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, rejecting(storage.ErrServer, isWriteTest))
		for _, outage := range []error{storage.ErrServer, storage.ErrServer, storage.ErrDenied} {
			n.expect(t, "while the store accepts other keys")
			n.upload(t)
			advance(requestPause)
			n.answerWith(always(outage))
			n.upload(t)
			advance(dueInterval)
			n.expect(t, "while the store accepts nothing", outage.Error())
			n.answerWith(rejecting(storage.ErrServer, isWriteTest))
			advance(outagePause)
		}
	})
}

// Nothing removes the objects that a check adds.
func TestStoreWithoutAResponseGetsNoNewKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, always(storage.ErrUnavailable))
		if checks := n.takeChecks(); len(checks) != 1 {
			t.Errorf("the first check writes %v, want only _node/write-test", checks)
		}
	})
}

func TestStoredDumpEndsTheErrorOfAPolicyWithoutNodePrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, rejecting(storage.ErrDenied, isOfNode))
		advance(time.Hour)
		n.expect(t, "before the first dump", "access denied", "objects below _node/")
		n.upload(t)
		for range 3 {
			n.expect(t, "after a dump")
			advance(StoreInterval + storeJitter)
		}
	})
}

// A dump that waited for the repair of a policy is stored before the next check.
func TestDenialCountsAgainAfterARepairedPolicy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, always(storage.ErrDenied))
		n.answerWith(always(nil))
		n.upload(t)
		advance(StoreInterval + storeJitter)
		n.upload(t)
		n.answerWith(always(storage.ErrDenied))
		advance(StoreInterval + storeJitter)
		n.expect(t, "after the second mistake", "access denied")
	})
}

func TestDumpAfterAnOutageDoesNotExcuseALaterDenial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, always(storage.ErrUnavailable))
		n.answerWith(always(nil))
		n.upload(t)
		n.answerWith(always(storage.ErrDenied))
		advance(StoreInterval + storeJitter)
		n.expect(t, "after the denial", "access denied")
	})
}

// A new policy can take effect between the two writes of a check.
func TestDenialCountsAgainAfterTheTestObjectWasReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, rejecting(storage.ErrDenied, isWriteTest))
		n.answerWith(always(nil))
		advance(StoreInterval + storeJitter)
		n.answerWith(always(storage.ErrDenied))
		advance(StoreInterval + storeJitter)
		n.expect(t, "after a later mistake", "access denied")
	})
}

func TestEachFailedCheckIsLogged(t *testing.T) {
	log := ktesting.NewLogger(t, ktesting.NewConfig(ktesting.BufferLogs(true)))
	var s storeState
	for _, err := range []error{storage.ErrUnavailable, storage.ErrUnavailable, storage.ErrDenied, storage.ErrDenied} {
		s.fail(klog.NewContext(t.Context(), log), err)
	}
	text := log.GetSink().(ktesting.Underlier).GetBuffer().String()
	if strings.Count(text, "store unavailable") != 2 || strings.Count(text, "access denied") != 2 {
		t.Errorf("the log is %q, want the outage and the denial twice each", text)
	}
}

// Like a file system of NFS without its server, the store ignores the context.
func TestHangingStoreFailsTheCheckAndGetsOneWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := make(chan struct{})
		n := startNode(t, func(string) error { <-back; return nil })
		advance(writeTimeout)
		n.expect(t, "after the timeout", "put _node/write-test", "deadline exceeded")
		advance(10 * time.Minute)
		if checks := n.takeChecks(); len(checks) != 1 {
			t.Errorf("%d writes wait for the store, want 1", len(checks))
		}
		close(back)
		advance(outagePause)
		n.expect(t, "after the store is back")
	})
}
