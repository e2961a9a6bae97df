// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"debug/elf"
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// promised is the time within which an exit is recorded.
const promised = 10 * time.Second

func TestOnlyCrashesAmongTheExitsAreRecorded(t *testing.T) {
	type change func(*fixture, *fakeRuntime)
	task := func(f *fixture, r *fakeRuntime) { // its sandbox stops before the status shows why
		f.identity.result.Restarts = false
		r.stopped = time.Now()
		r.completed = time.Now().Add(5 * time.Second)
	}
	job := func(f *fixture, r *fakeRuntime) {
		task(f, r)
		r.role.MustSucceed = true
	}
	terminal := func(f *fixture, r *fakeRuntime) {
		task(f, r)
		r.role.Interactive = true
	}
	deleted := func(_ *fixture, r *fakeRuntime) { r.requested = time.Now().Add(-time.Second) }
	optedOut := func(f *fixture, _ *fakeRuntime) { f.opts.Admitter = admission.New(admission.Config{}) }
	evicted := func(_ *fixture, r *fakeRuntime) { r.stopped = time.Now().Add(2 * time.Second) }
	slowSidecar := func(_ *fixture, r *fakeRuntime) {
		r.start("proxy")
		r.stopped = time.Now().Add(20 * time.Second)
	}
	for name, test := range map[string]struct {
		code                 int32
		reason, logged, want string
		change               change
	}{
		"success":                   {0, "OOMKilled", "KeyError", "", nil},
		"failed start":              {128, "StartError", "", "cannot start: StartError", nil},
		"restart of the node":       {255, "Unknown", "", "", nil},
		"exit code":                 {3, "Error", "", "exit code 3", nil},
		"exception":                 {1, "Error", "KeyError", "KeyError in render", nil},
		"OOM kill":                  {137, "OOMKilled", "", "out of memory", nil},
		"failure of a single pod":   {3, "Error", "", "exit code 3", task},
		"result of kubectl run -it": {3, "Error", "", "", terminal},
		"Ctrl+C in a single pod":    {130, "Error", "KeyboardInterrupt", "", terminal},
		"logged in a single pod":    {1, "Error", "caught KeyError", "KeyError (logged) in render", terminal},
		"logged during a stop":      {1, "Error", "caught KeyError", "", deleted},
		"failure of a Job":          {3, "Error", "", "exit code 3", job},
		"success of a Job":          {0, "Completed", "", "", job},
		"exception of a Job":        {1, "Error", "KeyError", "KeyError in render", job},
		"OOM kill of a Job":         {137, "OOMKilled", "", "out of memory", job},
		"stop":                      {143, "Error", "", "", deleted},
		"stop with SIGINT":          {130, "Error", "KeyboardInterrupt", "", deleted},
		"stop with SIGQUIT":         {2, "Error", "SIGQUIT", "", deleted},
		"SIGQUIT without a stop":    {2, "Error", "SIGQUIT", "SIGQUIT in render", nil},
		"exception during a stop":   {1, "Error", "KeyError", "KeyError in render", deleted},
		"eviction by the kubelet":   {137, "Error", "", "", evicted},
		"opt-out":                   {1, "Error", "KeyError", "", optedOut},
		"late identity":             {3, "Error", "", "exit code 3", func(f *fixture, _ *fakeRuntime) { f.identity.errs = []error{identity.ErrUnavailable} }},
		"contradictory identities":  {1, "Error", "KeyError", "", func(f *fixture, _ *fakeRuntime) { f.identity.err = identity.ReasonContradiction }},
		"before the setting":        {1, "Error", "KeyError", "", func(_ *fixture, r *fakeRuntime) { r.statuses[0].FinishedAt-- }},
		"Job that is deleted after its failure": {3, "Error", "", "exit code 3", func(f *fixture, r *fakeRuntime) {
			job(f, r)
			r.completed = time.Now().Add(-time.Second)
			deleted(f, r)
		}},
		"Job at its deadline": {143, "Error", "", "deadline exceeded", func(f *fixture, r *fakeRuntime) {
			job(f, r)
			r.role.Job = true
			r.deleted = time.Now().Add(-time.Second)
			r.expired = true
		}},
		"evicted Job": {143, "Error", "", "", func(f *fixture, r *fakeRuntime) {
			job(f, r)
			r.completed = time.Time{}
		}},
		"sidecar of a Job": {1, "Error", "caught KeyError", "", func(f *fixture, r *fakeRuntime) {
			task(f, r)
			r.role.Helper = true
		}},
		"init container": {1, "Error", "", "init container app: exit code 1: missing setting", func(_ *fixture, r *fakeRuntime) {
			r.role.Init = true
			r.log = "FATAL: DATABASE_URL is not set"
		}},
		"restart before an eviction": {3, "Error", "", "exit code 3", func(f *fixture, r *fakeRuntime) {
			r.end("shop", "app", 0, "Completed")
			r.stopped = time.Now().Add(-time.Second)
		}},
		"eviction with a slow sidecar": {143, "Error", "", "", slowSidecar},
		"the same for Go":              {2, "Error", "", "", slowSidecar},
		"the same with SIGINT":         {130, "Error", "KeyboardInterrupt", "", slowSidecar},
		"panic beside a sidecar":       {2, "Error", "Go panic", "Go panic in render", slowSidecar},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.identity.result.Restarts = true
				r := &fakeRuntime{}
				f.recordExits(t, r, test.logged)
				r.end("shop", "app", test.code, test.reason)
				if test.change != nil {
					test.change(f, r)
				}
				for _, d := range []time.Duration{promised, time.Minute} {
					if got := strings.Join(f.watch(t, d), ", "); got != test.want {
						t.Errorf("after %v more, the reported exits are %q, want %q", d, got, test.want)
					}
				}
				if test.want == "" && len(f.unrecorded) == 0 {
					t.Error("no end without a record is counted, want this one")
				}
				must(t, f.recorder.Finish(t.Context()))
				if stored := f.store.last; (stored != nil) != (test.want != "") {
					t.Errorf("the stored record is %+v, want one only for %q", stored, test.want)
				}
			})
		})
	}
}

func TestDeathWithACoreHasNoSecondRecord(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*spool.Meta)
		held   time.Duration
		want   int
	}{
		"crash":                {func(*spool.Meta) {}, 0, 0},
		"privileged process":   {func(m *spool.Meta) { m.Dumpable = 2 }, 0, 0},
		"long dump":            {func(m *spool.Meta) { m.CrashTime -= int64(time.Minute) }, time.Minute, 0},
		"old crash of a child": {func(m *spool.Meta) { m.CrashTime -= int64(time.Minute) }, 0, 1},
		"kubectl exec":         {func(m *spool.Meta) { m.Entered = true }, 0, 1},
		"snapshot":             {func(m *spool.Meta) { m.Snapshot = true }, 0, 1},
		"other container":      {func(m *spool.Meta) { m.Cgroup = strings.Replace(m.Cgroup, "/0123", "/ffff", 1) }, 0, 1},
	} {
		for state, scan := range map[string]bool{"in the spool": false, "removed before a restart": true} {
			t.Run(name+" "+state, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFixture(t)
					r := &fakeRuntime{}
					f.identity.result.Exec = identity.ExecUsers
					f.recordExits(t, r, "Go panic")
					m := newMeta()
					test.change(m)
					f.entryOf(t, m, spool.Outcome{Answered: true, Suppressed: spool.ReasonRateLimit, HoldMicros: test.held.Microseconds()})
					r.end("shop", "app", 2, "Error")
					if scan {
						f.scanOnce(t)
						f.recordExits(t, r, "Go panic")
					}
					if got := f.watch(t, promised); len(got) != test.want {
						t.Errorf("the reported exits are %q, want %d", got, test.want)
					}
				})
			})
		}
	}
}

func TestIncidentalCoreDoesNotHideAnExit(t *testing.T) {
	for name, test := range map[string]struct {
		use          identity.ExecUse
		entered      bool
		signal, code int32
		logged       string
		want         int
	}{
		"probe":                {identity.ExecKubelet, true, 11, 1, "KeyError", 1},
		"shared PID namespace": {"", true, 11, 1, "KeyError", 0},
		"SIGQUIT of a child":   {identity.ExecUsers, false, 3, 1, "KeyError", 1},
		"SIGQUIT below tini":   {identity.ExecUsers, false, 3, 131, "", 0},
		"pool of Python":       {identity.ExecKubelet, false, 11, 1, "BrokenProcessPool", 0},
	} {
		for state, scan := range map[string]bool{"in the spool": false, "removed before a restart": true} {
			t.Run(name+" "+state, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newFixture(t)
					r := &fakeRuntime{}
					f.identity.result.Exec = test.use
					f.identity.result.Restarts = true
					f.recordExits(t, r, test.logged)
					m := newMeta()
					m.PID = 7
					m.Entered = test.entered
					m.Signal = test.signal
					f.entryOf(t, m, spool.Outcome{Answered: true, Suppressed: spool.ReasonRateLimit})
					r.end("shop", "app", test.code, "Error")
					if scan {
						f.scanOnce(t)
						f.recordExits(t, r, test.logged)
					}
					if got := f.watch(t, promised); len(got) != test.want {
						t.Errorf("the reported exits are %q, want %d", got, test.want)
					}
				})
			})
		}
	}
}

func TestOOMKillAfterACoreHasItsOwnRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		r := &fakeRuntime{}
		f.recordExits(t, r, "")
		f.entryOf(t, newMeta(), spool.Outcome{Answered: true, Suppressed: spool.ReasonRateLimit})
		r.end("shop", "app", 137, crash.OOMKilled)
		if got := f.watch(t, promised); !slices.Equal(got, []string{crash.OutOfMemory}) {
			t.Errorf("the reported exits are %q, want the OOM kill", got)
		}
	})
}

func TestLongLogsOfATenantDelayNoOtherOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		r := &fakeRuntime{}
		f.recordExits(t, r, "", func(o *testOptions) {
			o.fatalTrace = func(ctx context.Context, _ cgroup.ID, c identity.Container, _ time.Time) (*logtrace.Trace, error) {
				if c.LogPath == "noisy" {
					<-ctx.Done()
				}
				return &logtrace.Trace{Error: c.LogPath}, nil
			}
		})
		for range 500 {
			r.end("noisy", "app", 1, "Error")
		}
		time.AfterFunc(time.Second, func() { r.end("shop", "app", 1, "Error") })
		if got := f.watch(t, promised); !slices.Equal(got, []string{"shop"}) {
			t.Errorf("the reported exits are %q, want that of the namespace shop", got)
		}
	})
}

func TestExitIsNotRepeatedAfterAnEmptyListOrARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		r := &fakeRuntime{}
		f.recordExits(t, r, "KeyError")
		since := time.Now()
		r.end("shop", "app", 1, "Error")
		f.watch(t, time.Hour)
		runs := r.runs
		r.runs = nil
		f.watch(t, time.Hour)
		r.runs = runs
		f.watch(t, promised)
		f.recordExits(t, r, "KeyError")
		if got := f.watch(t, promised); len(got) != 1 || !f.opts.Exits.Since().Equal(since) {
			t.Errorf("the exits since %v are %q, want one since %v", f.opts.Exits.Since(), got, since)
		}
		must(t, exits.RemoveLedger(f.spool))
		f.recordExits(t, r, "KeyError")
		if got := f.watch(t, promised); len(got) != 1 || !f.opts.Exits.Since().Equal(time.Now().Add(-promised)) {
			t.Errorf("after the setting was off, the exits since %v are %q, want a new time and no new exit", f.opts.Exits.Since(), got)
		}
	})
}

func TestCoresOfANamespaceReadOneLogAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		var reads atomic.Int32
		release := make(chan struct{})
		f.recordExits(t, &fakeRuntime{}, "", func(o *testOptions) {
			o.fatalTrace = func(context.Context, cgroup.ID, identity.Container, time.Time) (*logtrace.Trace, error) {
				reads.Add(1)
				<-release
				return nil, nil
			}
		})
		const crashes = 2
		for range crashes {
			w, crash := f.begin(t)
			f.Decide(t.Context(), crash)
			must(t, w.WriteFile(spool.TraceFile, runtimeReport(t)))
			defer f.end(t, w, crash, outcomeOf(f.Traced(t.Context(), crash)))
		}
		synctest.Wait()
		first := reads.Load()
		close(release)
		synctest.Wait()
		if first != 1 || reads.Load() != crashes {
			t.Errorf("%d logs were read at the same time and %d in all, want 1 and %d", first, reads.Load(), crashes)
		}
	})
}

// runtimeReport returns the stack traces of a core of .NET.
func runtimeReport(t *testing.T) []byte {
	t.Helper()
	r := report("")
	r.Crash.Signal = 11
	r.Crash.Class = elf.ELFCLASS64
	r.Stacks[0].Frames = []stacktrace.Frame{{Function: "abort", Module: "/lib/libc.so.6"}, {Function: "Throw", Module: "/opt/libcoreclr.so"}}
	data, err := json.Marshal(r)
	must(t, err)
	return data
}

func TestLogExplainsCoresOfARuntimeWithAndWithoutADump(t *testing.T) {
	f := newFixture(t)
	f.recordExits(t, &fakeRuntime{}, "System.FormatException")
	for i := range 3 { // the last one is a repeat
		w, crash := f.begin(t)
		f.Decide(t.Context(), crash)
		must(t, w.WriteFile(spool.TraceFile, runtimeReport(t)))
		o := outcomeOf(f.Traced(t.Context(), crash))
		c, err := publish.Load(f.end(t, w, crash, o))
		must(t, err)
		if got := c.PodCrash().Status.Summary.Text; got != "System.FormatException in render" || (o.Suppressed != "") != (i == 2) {
			t.Errorf("before a scan, crash %d (%s) is %q, want the exception in the log", i, o.Suppressed, got)
		}
	}
}

func TestLimitComesFromThePodIfTheRuntimeReportsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		r := &fakeRuntime{memoryLimit: 48 << 20}
		f.recordExits(t, r, "")
		r.end("shop", "app", 137, crash.OOMKilled)
		if got := f.watch(t, promised); len(got) != 1 || f.reports[0].PodCrash().Spec.Process.Exit.MemoryLimit != r.memoryLimit {
			t.Errorf("the reported exits are %q, want one with the limit of 48 MiB", got)
		}
	})
}

// The exit code of an interactive container usually says nothing.
func TestFaultIsRecordedOnANodeThatRefusesCores(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		r := &fakeRuntime{role: podexit.Role{Interactive: true}}
		f.recordExits(t, r, "", func(o *testOptions) { o.lacksCores = true })
		r.end("shop", "app", 139, "Error")
		if got := f.watch(t, promised); len(got) != 1 || f.reports[0].PodCrash().Status.Core.Reason != crash.ReasonNotCapturing {
			t.Errorf("the reported exits are %q, want one that says why it has no core", got)
		}
	})
}
