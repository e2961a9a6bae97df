// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

const (
	mebibyte = 1 << 20
	// justExpired is an age just above the limit of usual.
	justExpired = 30*day + 30*time.Minute
	stateKey    = "_gc/kube-system.json"
)

// usual returns the limits of these tests, followed by flags that can replace them.
func usual(flags ...string) []string {
	return append([]string{"--max-age=30d", "--max-per-container=20", "--max-bytes-per-namespace=2Mi"}, flags...)
}

// quietBucket returns a bucket with 24 small dumps that no usual limit selects.
func quietBucket(t *testing.T) *environment {
	e := newEnvironment(t, "shop", "bank")
	for i := range 24 {
		e.dump(fmt.Sprintf("bank/web-%d/app", i), 10*day, 1)
	}
	return e
}

// quietSurplus returns the dumps of quietBucket that a size limit removes first. All have the same
// age, so their IDs decide.
func (e *environment) quietSurplus() (keys []storage.Key) {
	for name := range e.files() {
		if k, ok := storage.ParseKey(name); ok && name == k.Record() && strings.HasPrefix(k.Pod, "web-") {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b storage.Key) int { return strings.Compare(a.ID, b.ID) })
	return keys[1 : len(keys)-20]
}

// dumpLoop stores small dumps of a container from an age on, and returns them, the newest first.
func (e *environment) dumpLoop(name string, n int, age time.Duration) (keys []storage.Key) {
	for i := range time.Duration(n) {
		keys = append(keys, e.dump(name, age+i*time.Minute, 1))
	}
	return keys
}

// storedAt changes the time of the upload of dumps.
func (e *environment) storedAt(t time.Time, dumps ...storage.Key) {
	for _, k := range dumps {
		e.objects.SetTime(k.Record(), t)
	}
}

// wantRemoved runs gc, and checks its exit code and the cores that it removes.
func (e *environment) wantRemoved(flags []string, wantCode int, dumps ...storage.Key) {
	e.t.Helper()
	before := e.files()
	code := e.run(flags...)
	after := e.files()
	var got, want []string
	for key := range before {
		if k, ok := storage.ParseKey(key); ok && key == k.Body(storage.CodecZstd) && after[key] == "" {
			got = append(got, k.Name())
		}
	}
	for _, k := range dumps {
		want = append(want, k.Name())
	}
	slices.Sort(got)
	slices.Sort(want)
	if code != wantCode || !slices.Equal(got, want) {
		e.t.Errorf("gc %q exits with %d and removes %q, want %d and %q\n%s", flags, code, got, wantCode, want, e.out)
	}
}

// excess is an ordinary event after which one of the usual limits selects most of quietBucket.
type excess struct {
	// higher is a flag with a higher limit, and higherInFile the same for the policy file.
	higher, higherInFile string
	// store adds dumps to the namespace shop, and returns those that the limit selects.
	store func(*environment) []storage.Key
}

var excesses = map[string]excess{
	"age": {"--max-age=40d", "maxAge: 40d", func(e *environment) []storage.Key {
		return []storage.Key{e.dump("shop/jvm/app", justExpired, mebibyte)}
	}},
	"count": {"--max-per-container=200", "maxPerContainer: 200", func(e *environment) []storage.Key {
		return e.dumpLoop("shop/loop/app", 100, 0)[20:]
	}},
	"bytes": {"--max-bytes-per-namespace=9Mi", "maxBytes: 9Mi", func(e *environment) []storage.Key {
		e.dump("shop/new/app", time.Hour, mebibyte)
		return []storage.Key{e.dump("shop/old/app", 2*time.Hour, mebibyte*3/2)}
	}},
}

func forEachExcess(t *testing.T, test func(*environment, excess)) {
	for name, x := range excesses {
		t.Run(name, func(t *testing.T) { test(quietBucket(t), x) })
	}
}

func TestUnchangedLimitsRemoveMostDumpsAtOnce(t *testing.T) {
	forEachExcess(t, func(e *environment, x excess) {
		e.runBefore(3, usual()...)
		selected := x.store(e)
		e.wantRemoved(usual("--dry-run"), exitDone)
		e.wantRemoved(usual(), exitDone, selected...)
	})
}

func TestChangeOfOtherLimitsDoesNotEndTheTrust(t *testing.T) {
	forEachExcess(t, func(e *environment, x excess) {
		e.runBefore(3, usual()...)
		flags := usual("--max-bytes=1Ti", policyFile(t, "namespaces: {bank: {"+x.higherInFile+"}}"))
		for _, other := range excesses {
			if other.higher != x.higher {
				flags = append(flags, other.higher)
			}
		}
		e.wantRemoved(flags, exitDone, x.store(e)...)
	})
}

func TestUntrustedLimitsRemoveMostDumpsAfterThreeDays(t *testing.T) {
	for name, before := range map[string]func(*environment, excess){
		"no earlier run": func(*environment, excess) {},
		"only dry runs":  func(e *environment, _ excess) { e.runBefore(3, usual("--dry-run")...) },
		"long pause": func(e *environment, _ excess) {
			e.runBefore(4, usual()...)
			e.now = now.Add(3 * time.Hour)
		},
		"clocks set back": func(e *environment, _ excess) {
			e.runBefore(4, usual()...)
			e.now = now.Add(time.Hour)
			e.run(usual()...)
			e.now = now
		},
		"damaged state": func(e *environment, _ excess) {
			e.runBefore(3, usual()...)
			e.put(stateKey, "{", 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachExcess(t, func(e *environment, x excess) {
				before(e, x)
				e.wantDelay(usual(), x.store(e)...)
			})
		})
	}
}

func TestConfirmedLimitsRemoveMostDumpsAtOnce(t *testing.T) {
	for name, higher := range map[string]func(excess) string{
		"lowered flag":      func(x excess) string { return x.higher },
		"removed own limit": func(x excess) string { return policyFile(t, "namespaces: {shop: {"+x.higherInFile+"}}") },
		"lowered keepLast":  func(excess) string { return "--keep-last=1" },
	} {
		t.Run(name, func(t *testing.T) {
			forEachExcess(t, func(e *environment, x excess) {
				e.runBefore(3, usual(higher(x))...)
				e.wantRemoved(usual(confirm), exitDone)
				e.wantRemoved(usual(), exitDone, x.store(e)...)
			})
		})
	}
}

// wantDelay runs gc each day, and checks that it removes dumps after three days.
func (e *environment) wantDelay(flags []string, dumps ...storage.Key) {
	e.t.Helper()
	for range retention.RemovalDelay / day {
		e.wantRemoved(flags, exitIncomplete)
		e.now = e.now.Add(day)
	}
	e.wantRemoved(flags, exitDone, dumps...)
}

func TestNoLimitIsTrustedWithAWrongClock(t *testing.T) {
	forEachExcess(t, func(e *environment, x excess) {
		e.runBefore(4, usual()...)
		x.store(e)
		e.storeTime = now.Add(90 * time.Minute)
		e.wantRemoved(usual(), exitIncomplete)
	})
}

// exceedTotal adds dumps to quietBucket, and returns those that --max-bytes=3Mi selects. The last
// one has most of the bytes.
func (e *environment) exceedTotal() []storage.Key {
	e.dump("bank/jvm/app", time.Hour, mebibyte*3/2)
	return append(e.quietSurplus(), e.dump("shop/jvm/app", 11*day, mebibyte*7/4))
}

func TestUnchangedTotalLimitRemovesMostDumpsAtOnce(t *testing.T) {
	e := quietBucket(t)
	flags := usual("--max-bytes=3Mi")
	e.runBefore(3, flags...)
	e.wantRemoved(flags, exitDone, e.exceedTotal()...)
}

func TestTotalLimitHasItsOwnThreeDays(t *testing.T) {
	flags := usual("--max-bytes=3Mi")
	t.Run("other limits have changed", func(t *testing.T) {
		e := quietBucket(t)
		e.runBefore(3, "--max-bytes=3Mi", "--max-age=20d", "--max-per-container=10", "--max-bytes-per-namespace=1Mi")
		e.wantRemoved(append(flags, policyFile(t, "namespaces: {shop: {maxBytes: 9Mi}}")), exitDone, e.exceedTotal()...)
	})
	for name, before := range map[string]func(*environment){
		"no earlier run": func(*environment) {},
		"new limit":      func(e *environment) { e.runBefore(3, usual()...) },
		"lowered limit":  func(e *environment) { e.runBefore(3, usual("--max-bytes=9Mi")...) },
		"long pause": func(e *environment) {
			e.runBefore(4, flags...)
			e.now = now.Add(3 * time.Hour)
		},
		"state of release 0.10.0": func(e *environment) {
			e.runBefore(3, flags...)
			var state map[string]json.RawMessage
			required.NoError(e.t, json.Unmarshal([]byte(e.files()[stateKey]), &state))
			delete(state, "appliedTotal")
			data, err := json.Marshal(state)
			required.NoError(e.t, err)
			e.put(stateKey, string(data), 0)
			e.wantRemoved(flags, exitDone, excesses["count"].store(e)...) // the other limits keep their trust
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := quietBucket(t)
			before(e)
			e.wantDelay(flags, e.exceedTotal()...)
		})
	}
}

func TestTotalLimitIsNotTrustedWithAWrongClock(t *testing.T) {
	e := quietBucket(t)
	flags := usual("--max-bytes=3Mi")
	e.runBefore(4, flags...)
	e.exceedTotal()
	e.storeTime = now.Add(90 * time.Minute)
	e.wantRemoved(flags, exitIncomplete)
}

func TestSomeRemovalsAreNeverTrusted(t *testing.T) {
	flags := usual("--max-bytes=3Mi")
	for name, store := range map[string]func(*environment) []storage.Key{
		"orphan": func(e *environment) []storage.Key {
			k := e.dump("shop/jvm/app", justExpired, mebibyte)
			_, err := e.objects.Delete(t.Context(), k.Record())
			required.NoError(e.t, err)
			return []storage.Key{k}
		},
		"restored dump has expired": func(e *environment) []storage.Key {
			keys := excesses["age"].store(e)
			e.storedAt(now.Add(-2*day), keys...)
			return keys
		},
		"restored with its old time": func(e *environment) []storage.Key {
			return []storage.Key{e.dump("shop/jvm/app", 34*day, mebibyte)}
		},
		"restored dumps exceed the count": func(e *environment) []storage.Key {
			keys := e.dumpLoop("shop/loop/app", 100, 4*day)
			e.storedAt(now, keys...)
			return keys[20:]
		},
		"restored dump exceeds the size": func(e *environment) []storage.Key {
			e.dump("shop/new/app", time.Hour, mebibyte)
			k := e.dump("shop/old/app", 4*day, mebibyte*3/2)
			e.storedAt(now, k)
			return []storage.Key{k}
		},
		"clock of the node is behind": func(e *environment) []storage.Key {
			e.dumpLoop("shop/jvm/app", 20, time.Hour)
			k := e.dump("shop/jvm/app", 400*day, mebibyte)
			e.storedAt(now, k)
			return []storage.Key{k}
		},
		"clock of the node is ahead": func(e *environment) []storage.Key {
			keys := e.dumpLoop("shop/loop/app", 100, -4*day)
			e.storedAt(now, keys...)
			return keys[20:]
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := quietBucket(t)
			e.runBefore(3, flags...)
			e.wantDelay(flags, store(e)...)
		})
	}
}

func TestRemovalOfADeletedNamespaceIsNeverTrusted(t *testing.T) {
	e := quietBucket(t)
	k := e.dump("deleted/jvm/app", 10*day, mebibyte)
	flags := usual("--gone-namespace-grace=3d12h")
	e.runBefore(4, flags...)
	e.wantDelay(flags, k)
}

// The old dumps are beyond --max-age, but --min-retention keeps them for a day.
func TestOldDumpsThatArriveLateDisplaceNoNewOnes(t *testing.T) {
	e := quietBucket(t)
	e.runBefore(3, usual()...)
	e.dumpLoop("bank/db/app", 20, day) // so that no removal is postponed
	e.dumpLoop("shop/db/app", 5, time.Hour)
	old := e.dumpLoop("shop/db/app", 20, 45*day)
	e.storedAt(now, old...)
	e.wantRemoved(usual(), exitDone, old[15:]...)
	e.now = now.Add(25 * time.Hour)
	e.wantRemoved(usual(), exitDone, old[:15]...)
}

func TestRestoreDoesNotEndTheTrustForOtherDumps(t *testing.T) {
	e := quietBucket(t)
	e.runBefore(3, usual()...)
	restored := e.dump("shop/loop/app", 20*day, 1)
	e.storedAt(now, restored)
	e.wantRemoved(usual(), exitDone, append(excesses["count"].store(e), restored)...)
}

func TestDumpThatKeepLastHasKeptIsReplacedAtOnce(t *testing.T) {
	e := quietBucket(t)
	flags := usual("--keep-last=1")
	old := e.dump("shop/jvm/app", 90*day, mebibyte)
	e.runBefore(3, flags...)
	e.storedAt(now, e.dump("shop/jvm/app", 4*day, 1)) // even by a restored one
	e.wantRemoved(flags, exitDone, old)
}

func TestModuleExpiresByATrustedLimit(t *testing.T) {
	for overdue, want := range map[time.Duration]int{0: exitDone, 3 * day: exitIncomplete} {
		e := quietBucket(t)
		e.runBefore(3, usual()...)
		file, info := storage.Module{Namespace: "shop", NamespaceUID: "shop", BuildID: "0123456789abcdef"}.Keys()
		for _, key := range []string{file, info} {
			e.put(key, string(make([]byte, mebibyte/2)), justExpired+storage.ModuleRefresh+overdue)
		}
		e.wantRemoved(usual(), want)
		if _, stays := e.files()[file]; stays != (want == exitIncomplete) {
			t.Errorf("%v after its limit, the module stays: %t, want %t", overdue, stays, !stays)
		}
	}
}

func TestPostponedRemovalsDoNotHoldBackTrustedOnes(t *testing.T) {
	forEachExcess(t, func(e *environment, x excess) {
		e.runBefore(3, usual()...)
		e.dump("bank/jvm/app", 40*day, mebibyte*3/2)
		e.wantRemoved(usual(), exitIncomplete, x.store(e)...)
		e.contains(e.log, "postponed=1 ")
	})
}

func TestDelayContinuesIfTrustedRemovalsLeaveASmallBucket(t *testing.T) {
	e := newEnvironment(t, "shop", "bank")
	e.runBefore(3, usual()...)
	expired := e.dumpLoop("shop/web/app", 15, justExpired)
	overdue := e.dumpLoop("bank/web/app", 10, 40*day)
	e.wantRemoved(usual(), exitIncomplete, expired...)
	e.wantDelay(usual(), overdue...)
}

func TestRecordsThatDumpsHaveKeptExpireWithThem(t *testing.T) {
	e := newEnvironment(t, "shop")
	young := e.podCrash("shop", 5*day)
	record := e.files()[young.Record()]
	dumps := e.dumpLoop("shop/web-0/app", 24, 90*day+time.Hour)
	for _, k := range dumps {
		e.put(storage.CrashKey{Namespace: "shop", Owner: "shop", ID: k.ID, PodHash: storage.HashPod(k.Pod)}.Record(), record, 90*day)
	}
	flags := []string{"--max-age=90d"}
	e.runBefore(3, flags...)
	e.wantRemoved(flags, exitDone, dumps...)
	e.wantRemoved(flags, exitDone)
	e.wantRecords("shop", 1)
}

// Release c900035f saves only appliedAges, so its other limits are unknown.
func TestNoLimitIsTrustedAfterARunThatHasSavedOnlyTheAges(t *testing.T) {
	e := quietBucket(t)
	state, err := json.Marshal(map[string]any{"appliedAges": map[string]any{
		"lastRun": now.Add(-time.Hour),
		"default": map[string]any{
			"maxAge": 30 * day, "minRetention": day, "maxCountedAge": 30 * day, "maxCrashAge": 365 * day, "since": now.Add(-90 * day),
		},
	}})
	required.NoError(t, err)
	e.put(stateKey, string(state), 0)
	e.wantDelay(usual(), excesses["count"].store(e)...)
}
