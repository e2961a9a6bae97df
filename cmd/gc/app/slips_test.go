// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// The UIDs of the clusters. With unknown, gc cannot list the namespaces.
const production, staging, unknown = "production", "staging", ""

const hold = `maxAge: "0"`

// slips is a series of runs of gc in one store. The tests observe the dumps of
// the namespace b.
type slips struct {
	*environment
	codes string // the exit codes so far
	added int    // the number of pods
}

// dating is a bucket that dates new objects by the clock of an environment.
type dating struct {
	storage.Bucket
	e *environment
}

func (d dating) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
	o, err := d.Bucket.Put(ctx, key, r, opts)
	if err == nil {
		d.e.objects.SetTime(key, d.e.now)
	}
	return o, err
}

func newSlips(t *testing.T) *slips {
	s := &slips{environment: newEnvironment(t)}
	s.bucket = func(b storage.Bucket) storage.Bucket { return dating{b, s.environment} }
	return s.in(production)
}

// in selects the cluster of the next runs and dumps.
func (s *slips) in(cluster string) *slips {
	s.cluster = cluster
	s.client = fake.NewClientset()
	if cluster != unknown {
		s.client = fake.NewClientset(&corev1.Namespace{Name: "kube-system", UID: types.UID(cluster)},
			&corev1.Namespace{Name: "b", UID: types.UID("b-" + cluster)})
	}
	return s
}

// store adds dumps of different workloads.
func (s *slips) store(namespace string, n int, age time.Duration, size int) *slips {
	for range n {
		s.added++
		s.dump(fmt.Sprintf("%s/pod%d/app", namespace, s.added), age, size)
	}
	return s
}

// usual adds 25 dumps of an age to b, and 30 new ones to a. So b has less than half of the store.
func (s *slips) usual(age time.Duration) *slips {
	return s.store("a", 30, day, 1).store("b", 25, age, 1)
}

// loop adds dumps of one container to b.
func (s *slips) loop(n int, age time.Duration) *slips {
	s.dumpLoop("b/db-0/app", n, age)
	return s
}

// gc runs gc with the limits of the chart, with the given entry for b, and with further flags.
func (s *slips) gc(entry string, flags ...string) *slips {
	s.t.Helper()
	if entry != "" {
		entry = "b: {" + entry + "}"
	}
	return s.withFile("namespaces: {"+entry+"}", flags...)
}

func (s *slips) withFile(content string, flags ...string) *slips {
	s.t.Helper()
	chart := []string{"--max-age=30d", "--max-per-container=20", "--max-bytes=2Ti", policyFile(s.t, content)}
	s.codes += fmt.Sprint(s.run(append(chart, flags...)...))
	s.now = s.now.Add(time.Second)
	return s
}

// daily runs gc on each of the next days.
func (s *slips) daily(days int, entry string, flags ...string) *slips {
	for range days {
		s.after(day).gc(entry, flags...)
	}
	return s
}

func (s *slips) after(d time.Duration) *slips {
	s.now = s.now.Add(d)
	return s
}

func (s *slips) failing(fault func(storagetest.Op, string) error) *slips {
	s.fault = fault
	return s
}

// full lets the store refuse writes until gc removes a dump.
func (s *slips) full() *slips {
	before := len(s.pods())
	return s.failing(func(op storagetest.Op, key string) error {
		if op == storagetest.OpPut && len(s.pods()) >= before {
			return &storage.Error{Op: "put", Key: key, Kind: storage.ErrFull}
		}
		return nil
	})
}

// logs checks the log of the last run. A text that begins with "!" must be missing.
func (s *slips) logs(texts ...string) *slips {
	s.t.Helper()
	for _, text := range texts {
		text, missing := strings.CutPrefix(text, "!")
		if strings.Contains(s.log, text) == missing {
			s.t.Errorf("the log contains %q: %t, want %t\n%s", text, missing, !missing, s.log)
		}
	}
	return s
}

type slipTest struct {
	name string
	// codes contains the exit code of each run, and stay the number of dumps of b at the end.
	codes string
	stay  int
	steps func(*slips)
}

func runSlips(t *testing.T, tests []slipTest) {
	for _, c := range tests {
		t.Run(c.name, func(t *testing.T) {
			s := newSlips(t)
			c.steps(s)
			stay := 0
			for key := range s.files() {
				if k, ok := storage.ParseKey(key); ok && k.Namespace == "b" && key == k.Record() {
					stay++
				}
			}
			if s.codes != c.codes || stay != c.stay {
				t.Errorf("the exit codes are %s and %d dumps stay, want %s and %d\n%s%s", s.codes, stay, c.codes, c.stay, s.out, s.log)
			}
		})
	}
}

func TestLoweredLimitWaits(t *testing.T) {
	runSlips(t, []slipTest{
		{"a hold is lost", "0111", 25, func(s *slips) {
			s.usual(60*day).gc(hold).gc("").daily(2, "").
				logs(`confirm it with kubectl coredump admin prune (gc --dry-run, and then --confirm)" namespace="b" limits=["maxAge=30d instead of 0"] until="2026-11-24T04:00:01Z"`)
		}},
		{"the wait ends after three days", "0110", 0, func(s *slips) {
			s.usual(60 * day).gc(hold).gc("").after(3*day - 2*time.Second).gc("").gc("").logs("!lowered")
		}},
		{"the file becomes empty", "01", 25, func(s *slips) { s.usual(60 * day).gc(hold).withFile("") }},
		{"the flag for the file is lost", "01", 25, func(s *slips) { s.usual(60*day).gc(hold).gc(hold, "--config=") }},
		{"90h for 90d", "01", 25, func(s *slips) {
			s.usual(20 * day).gc("maxAge: 90d").gc("maxAge: 90h").logs("maxAge=3d18h instead of 90d")
		}},
		{"2Mi for 2Gi", "01", 3, func(s *slips) {
			s.store("b", 3, day, mebibyte).gc("maxBytes: 2Gi").gc("maxBytes: 2Mi").logs("maxBytes=2Mi instead of 2Gi")
		}},
		{"an entry loses a field", "01", 25, func(s *slips) {
			s.store("a", 30, day, 1).loop(25, day).gc("maxAge: 90d, maxPerContainer: 50").gc("maxAge: 90d").
				logs(`["maxPerContainer=20 instead of 50"]`)
		}},
		{"keepLast", "01", 3, func(s *slips) { s.loop(3, 60*day).gc("keepLast: 3").gc("keepLast: 1") }},
		{"--min-retention", "01", 1, func(s *slips) {
			s.storedAt(now.Add(-2*day), s.dump("b/late/app", 60*day, 1))
			s.gc("", "--min-retention=7d").gc("").logs("--min-retention=1d instead of 7d")
		}},
		{"a flag", "01", 25, func(s *slips) {
			s.usual(60*day).gc("keepLast: 0", "--max-age=90d").gc("keepLast: 0").
				logs(`namespace="*" limits=["--max-age=30d instead of 90d"]`, `!namespace="b"`)
		}},
		{"nothing is due", "01110", 25, func(s *slips) {
			s.usual(day).gc("").gc("", "--max-age=7d").daily(3, "", "--max-age=7d")
		}},
		{"the earlier limit still removes dumps", "01", 25, func(s *slips) {
			s.usual(60*day).gc("maxAge: 90d").store("b", 2, 100*day, 1).gc("")
		}},
		{"a restored limit ends the wait", "0101", 25, func(s *slips) {
			s.usual(60 * day).gc(hold).gc("").after(4 * day).gc(hold).gc("")
		}},
		{"1y until the fifth day", "011111", 25, func(s *slips) {
			s.usual(300*day).gc("maxAge: 1y").gc("maxAge: 200d").daily(1, "maxAge: 200d").daily(3, "")
		}},
		{"30d from the fifth day", "0111110", 0, func(s *slips) {
			s.usual(300*day).gc("maxAge: 1y").gc("maxAge: 200d").daily(1, "maxAge: 200d").daily(4, "")
		}},
		{"a value in between does not prolong the wait", "01110", 0, func(s *slips) {
			s.usual(300*day).gc("maxAge: 1y").gc("").daily(3, "maxAge: 200d")
		}},
		{"a long pause keeps the earlier limits", "01", 25, func(s *slips) { s.usual(60 * day).gc(hold).after(10 * day).gc("") }},
		{"the first entry of a namespace with dumps", "01", 25, func(s *slips) { s.usual(20 * day).gc("").gc("maxAge: 1d") }},
		{"a first entry while the default waits", "011", 25, func(s *slips) {
			s.usual(60*day).gc("", "--max-age=90d").gc("").daily(1, "keepLast: 0")
		}},
		{"a wrong clock does not end the wait", "0111", 25, func(s *slips) {
			s.store("a", 30, day, 1).loop(25, day).gc("maxPerContainer: 50").gc("")
			s.storeTime = now.Add(365 * day)
			s.gc("")
			s.storeTime = time.Time{}
			s.gc("")
		}},
		{"a start in the future counts from now", "0110", 0, func(s *slips) {
			s.usual(60 * day).gc(hold).after(10 * day).gc("").after(-10 * day).gc("").after(3 * day).gc("")
		}},
		{"a stopped run does not forget the limit", "031", 25, func(s *slips) {
			s.usual(60 * day).gc(hold).failing(fails(storage.ErrUnavailable, storagetest.OpDelete, storagetest.OpPing))
			s.store("a", 1, 60*day, 1).gc("").failing(nil).gc("")
		}},
	})
}

func TestLoweredMaxCrashAgeWaits(t *testing.T) {
	// afterRecords returns a store that has only the history of a crash 40 days ago.
	afterRecords := func(t *testing.T) *environment {
		e := newEnvironment(t, "shop")
		e.bucket = func(b storage.Bucket) storage.Bucket { return dating{b, e} }
		e.podCrash("shop", 40*day)
		e.run()
		e.run()
		e.wantRecords("shop", 0)
		return e
	}
	typo := func(e *environment, wantCode, wantCrashes int, flags ...string) {
		t.Helper()
		e.now = e.now.Add(day)
		e.want(e.run(append(flags, "--max-crash-age=365h")...), wantCode)
		if n := e.counted("shop", "shop"); n != wantCrashes {
			t.Errorf("the history counts %d crashes, want %d\n%s", n, wantCrashes, e.log)
		}
	}
	e := afterRecords(t)
	for range 3 {
		typo(e, exitIncomplete, 1)
		e.contains(e.log, `namespace="*" limits=["--max-crash-age=15d5h instead of 365d"]`)
	}
	typo(e, exitDone, 0)
	typo(afterRecords(t), exitDone, 0, confirm)
}

func TestLimitOfATenantThatHasLeftFailsNoRun(t *testing.T) {
	const entry = "namespaces: {left: {maxAge: 90d}}"
	for name, c := range map[string]struct {
		// cluster is that of the dump, if there is one.
		cluster, codes string
	}{
		"no data":                     {"", "000"},
		"data of a deleted namespace": {production, "000"},
		"data of a replaced cluster":  {"replaced", "011"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSlips(t).store("b", 1, day, 1)
			if s.cluster = c.cluster; c.cluster != "" {
				s.store("left", 1, 60*day, 1)
			}
			pods := s.pods()
			s.withFile(entry).gc("").daily(1, "")
			if s.codes != c.codes || !slices.Equal(s.pods(), pods) {
				t.Errorf("the exit codes are %s and the dumps of %q stay, want %s and %q\n%s", s.codes, s.pods(), c.codes, pods, s.log)
			}
			s.daily(2, "").want(0, 0, "pod1")
		})
	}
}

func TestSomeLimitsApplyAtOnce(t *testing.T) {
	runSlips(t, []slipTest{
		{"an empty store", "000", 0, func(s *slips) { s.gc(hold).gc("").store("b", 3, 60*day, 1).gc("") }},
		{"the first entry of a namespace without data", "000", 0, func(s *slips) {
			s.store("a", 30, day, 1).gc("").gc("maxAge: 1d").store("b", 3, 2*day, 1).gc("maxAge: 1d")
		}},
		{"a higher limit", "00", 25, func(s *slips) { s.usual(20*day).gc("").gc(hold, "--max-age=90d") }},
		{"--max-delete-percent=100", "000", 0, func(s *slips) { s.usual(60*day).gc(hold).gc("", "--max-delete-percent=100").gc("") }},
		{"the total in a full store", "000", 4, func(s *slips) {
			s.store("a", 2, day, mebibyte).store("b", 8, 20*day, mebibyte).gc("").full().
				gc("", "--max-bytes=6.5Mi").gc("", "--max-bytes=6.5Mi")
		}},
	})
}

func TestCodeConfirmsALoweredLimit(t *testing.T) {
	runSlips(t, []slipTest{
		{"with the change", "000", 0, func(s *slips) { s.usual(60*day).gc(hold).gc("", confirm).gc("") }},
		{"during the wait", "0100", 0, func(s *slips) { s.usual(60*day).gc(hold).gc("").gc("", confirm).gc("") }},
		{"a full store waits", "011", 25, func(s *slips) {
			s.usual(60 * day).gc(hold).full().gc("").after(4 * day).gc("").logs("no wait can end")
		}},
		{"a full store is confirmed", "000", 0, func(s *slips) { s.usual(60*day).gc(hold).full().gc("", confirm).gc("") }},
		{"a dry run shows the removals and confirms nothing", "0111", 25, func(s *slips) {
			before := s.usual(60 * day).gc(hold).files()
			for _, flags := range [][]string{{"--dry-run"}, {"--dry-run", confirm}} {
				s.gc("", flags...).logs("maxAge=30d instead of 0").contains(s.out, "Namespace b: 25 to remove")
			}
			if !maps.Equal(s.files(), before) {
				s.t.Error("the dry runs have changed the store")
			}
			s.gc("")
		}},
	})
}

func TestLoweredLimitKeepsLogs(t *testing.T) {
	s := newSlips(t)
	k := s.crash("b", "1", 20*day)
	s.put(k.Log(), "log", 20*day)
	s.gc("").gc("maxAge: 1d")
	if s.codes != "01" || s.files()[k.Log()] != "log" {
		t.Errorf("the exit codes are %s, want 01 and that the log stays\n%s", s.codes, s.log)
	}
	if s.gc("maxAge: 1d", confirm); s.files()[k.Log()] != "" {
		t.Errorf("the log stays after a confirmation\n%s", s.log)
	}
}

func TestRunWithoutItsStateRemovesNothing(t *testing.T) {
	unreadable := func(cluster string, kind error) func(storagetest.Op, string) error {
		return failsFor(storagetest.OpOpen, retention.StateKey(cluster), &storage.Error{Op: "open", Kind: kind})
	}
	runSlips(t, []slipTest{
		{"an outage", "031", 25, func(s *slips) {
			s.usual(60 * day).gc(hold).after(9 * day).failing(unreadable(production, storage.ErrUnavailable)).gc("").failing(nil).gc("")
		}},
		{"a refusal", "03", 25, func(s *slips) {
			s.usual(60 * day).gc(hold).failing(unreadable(production, storage.ErrDenied)).gc("").
				logs("allow gc to read _gc/production.json, or delete that object")
		}},
		{"a refusal stops gc for only three days", "00", 0, func(s *slips) {
			s.usual(60 * day).gc(hold).failing(unreadable(production, storage.ErrDenied)).after(3 * day).gc("")
		}},
		{"the state of another cluster", "03", 25, func(s *slips) {
			s.usual(60 * day).gc(hold).failing(unreadable(production, storage.ErrDenied)).in(staging).gc("")
		}},
	})
}

func TestRunWithoutAClusterKeepsHeldDumps(t *testing.T) {
	runSlips(t, []slipTest{
		{"and does not disturb the CronJob", "01010", 25, func(s *slips) {
			s.usual(60 * day).gc(hold)
			for range 2 {
				s.in(unknown).gc("", "--max-age=0", "--max-per-container=5").logs("does not know its own cluster", "!another")
				s.in(production).gc(hold).after(2 * day)
			}
		}},
		{"for as long as the CronJob runs", "0100001", 25, func(s *slips) {
			s.usual(60*day).gc(hold).in(unknown).gc("").in(production).daily(4, hold).in(unknown).gc("")
		}},
		{"even if it had no hold earlier, and the CronJob is suspended", "001", 25, func(s *slips) {
			s.in(unknown).gc("").in(production).usual(60 * day).gc(hold).after(9 * day).in(unknown).gc("")
		}},
		{"and passes them on if it has replaced the CronJob", "001", 25, func(s *slips) {
			s.gc("").after(9 * day).in(unknown).usual(60 * day).gc(hold).in(production).gc("")
		}},
		{"until a confirmation, as its dry run shows", "0100", 0, func(s *slips) {
			s.usual(60*day).gc(hold).in(unknown).gc("", "--dry-run").contains(s.out, "Namespace b: 25 to remove")
			s.gc("", confirm).in(production).gc(hold)
		}},
		{"and succeeds with the same limits", "000", 25, func(s *slips) {
			s.usual(60 * day).gc(hold).in(unknown).gc(hold).in(production).gc(hold)
		}},
	})
}

func TestClustersInOnePrefixKeepTheHigherLimits(t *testing.T) {
	both := func(s *slips, days int, flags ...string) *slips {
		for range days {
			s.in(production).gc("").in(staging).gc("", flags...).after(day)
		}
		return s
	}
	runSlips(t, []slipTest{
		{"the age", "0101010101", 25, func(s *slips) {
			both(s.usual(10*day), 5, "--max-age=3d").logs(`another cluster`, "delete its state from the store, and then run kubectl coredump admin prune",
				`clusterUID="production" namespace="*" limits=["--max-age=3d instead of 30d"]`, `state="_gc/production.json"`)
		}},
		{"even after a confirmation", "0101", 25, func(s *slips) { both(s.usual(10*day), 2, "--max-age=3d", confirm) }},
		{"even without a wait", "0101", 25, func(s *slips) { both(s.usual(10*day), 2, "--max-age=3d", "--max-delete-percent=100") }},
		{"a dry run shows that", "01", 25, func(s *slips) {
			both(s.usual(10*day), 1, "--max-age=3d", "--dry-run").contains(s.out, "Would keep 55 dumps")
		}},
		{"the total", "01", 3, func(s *slips) {
			both(s.store("b", 3, day, mebibyte), 1, "--max-bytes=2Mi").logs("--max-bytes=2Mi instead of 2Ti")
		}},
		{"the total, after the other cluster has stopped", "01111", 25, func(s *slips) {
			s.store("b", 25, day, mebibyte/4).gc("").in(staging).gc("", "--max-bytes=2Mi").daily(3, "", "--max-bytes=2Mi").
				logs("Postponed removals", "!another cluster")
		}},
		{"the age of records", "01", 0, func(s *slips) {
			s.crash("b", "1", 10*day)
			both(s, 1, "--max-crash-age=3d").logs("--max-crash-age=3d instead of 365d", "keptCrashRecords=1")
		}},
		{"a hold", "01", 25, func(s *slips) { s.usual(60*day).gc(hold).in(staging).gc("", confirm) }},
		{"a hold that waits in the other cluster", "011", 25, func(s *slips) {
			s.usual(60*day).gc(hold).gc("").in(staging).gc("", confirm)
		}},
		{"equal limits prune", "0000", 0, func(s *slips) { both(s.usual(60*day), 2) }},
		{"a limit that both lower waits only once", "0011111100", 0, func(s *slips) {
			both(s.usual(60*day).gc(hold).in(staging).gc(hold), 4)
		}},
		{"a wrong clock does not stop the other cluster", "011", 25, func(s *slips) {
			s.store("a", 30, day, 1).loop(25, day).gc("maxPerContainer: 50").in(staging).gc("", confirm)
			s.storeTime = now.Add(365 * day)
			s.gc("", confirm)
		}},
		{"a rebuilt cluster with equal limits", "00", 25, func(s *slips) {
			s.usual(10*day).gc("").store("b", 2, 60*day, 1).in(staging).gc("")
		}},
		{"a rebuilt cluster with a lower limit", "01111110", 0, func(s *slips) {
			s.usual(10*day).gc("").in(staging).gc("", "--max-age=3d").daily(6, "", "--max-age=3d")
		}},
		{"a cluster that is rebuilt much later", "01", 25, func(s *slips) {
			s.usual(60*day).gc(hold).after(9*day).in(staging).gc("").logs("A lowered limit waits", "!another")
		}},
		{"the advice for a cluster that no longer exists", "0100", 0, func(s *slips) {
			s.usual(60 * day).gc(hold).in(staging).gc("")
			_, err := s.objects.Delete(s.t.Context(), "_gc/production.json")
			required.NoError(s.t, err)
			s.gc("", confirm).gc("")
		}},
	})
}

func TestRunningClustersAreCountedSeparately(t *testing.T) {
	runSlips(t, []slipTest{
		{"maxPerContainer", "0000", 3 + 20, func(s *slips) {
			s.loop(3, 5*day).gc("").in(staging).gc("").loop(25, day).gc("").in(production).gc("")
		}},
		{"keepLast", "0000", 2 + 2, func(s *slips) {
			s.loop(3, 60*day).gc("keepLast: 2").in(staging).loop(3, 50*day).gc("keepLast: 2").gc("keepLast: 2").in(production).gc("keepLast: 2")
		}},
		{"a cluster that has stopped is not", "00", 20, func(s *slips) {
			s.loop(3, 5*day).gc("").after(3*day).in(staging).loop(20, day).gc("")
		}},
	})
}
