// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/component-base/metrics/legacyregistry"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

var start = time.Unix(1_790_000_000, 0)

type event struct {
	on, related          *corev1.ObjectReference
	kind, reason, action string
	note                 string
}

// recorder stores Events.
type recorder struct {
	mu     sync.Mutex
	events []event
}

func (r *recorder) Eventf(regarding, related runtime.Object, kind, reason, action, note string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := event{kind: kind, reason: reason, action: action, note: fmt.Sprintf(note, args...)}
	e.on = regarding.(*corev1.ObjectReference)
	if related != nil {
		e.related = related.(*corev1.ObjectReference)
	}
	r.events = append(r.events, e)
}

func (r *recorder) take() []event {
	r.mu.Lock()
	defer r.mu.Unlock()
	taken := r.events
	r.events = nil
	return taken
}

func newReporter() (*Reporter, *recorder) {
	r := &recorder{}
	return New(r, "node-1"), r
}

func newTestCrash() *publish.Crash {
	return &publish.Crash{
		Entry: "e1", Meta: &spool.Meta{Mode: "pipe", Signal: 11, Exe: "/app/server", HostPID: 7, CrashTime: start.UnixNano()},
		Container: identity.Container{Namespace: "shop", Pod: "web-0", PodUID: "u1", Container: "app", Verified: true},
		Outcome:   &spool.Outcome{Size: 3 << 30, PromisedSize: 3 << 30, HoldMicros: 2_500_000, FirstByteMicros: 4000, Answered: true},
	}
}

// value returns the value of a series such as copies_total{result="copied"}, or 0 if it does not
// exist.
func value(t *testing.T, series string) (v float64) {
	t.Helper()
	response := httptest.NewRecorder()
	legacyregistry.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for line := range strings.Lines(response.Body.String()) {
		if text, ok := strings.CutPrefix(line, "coredump_nodehandler_"+series+" "); ok {
			var err error
			if v, err = strconv.ParseFloat(strings.TrimSpace(text), 64); err != nil {
				t.Error(err)
			}
		}
	}
	return v
}

func TestCapturesAreReported(t *testing.T) {
	const captured = "CoreDumpCaptured SIGSEGV in /app/server (container app): core dump of 3.0Gi captured"
	requestCopy := func(c *publish.Crash, result *podcopy.Result) {
		c.Container.Annotations = map[string]string{podcopy.Annotation: "/data/core"}
		c.Copy = result
	}
	unidentified := publish.Unidentified(identity.Node{NodeName: "node-1"}, identity.ReasonExited)
	for name, tc := range map[string]struct {
		change func(c *publish.Crash)
		events []string // the beginnings of their reasons and notes
		series string   // that increases by 1
	}{
		"complete":     {func(*publish.Crash) {}, []string{captured}, `captures_total{mode="pipe",result="kept"}`},
		"by namespace": {func(*publish.Crash) {}, []string{captured}, `captured_total{namespace="shop"}`},
		"duration":     {func(*publish.Crash) {}, []string{captured}, `hold_seconds_count{mode="pipe"}`},
		"by workload": {func(c *publish.Crash) {
			c.Container.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "web"}
		}, []string{captured}, `crashes_total{namespace="shop",signal="SIGSEGV",workload="statefulset/web"}`},
		"snapshot": {func(c *publish.Crash) { c.Meta.Snapshot = true }, []string{"CoreDumpCaptured Snapshot of /app/server "}, ""},
		"truncated": {func(c *publish.Crash) {
			c.Outcome.Size = 64 << 20
			c.Outcome.Truncated = spool.ReasonTooLarge
		}, []string{
			"CoreDumpCaptured ", "CoreDumpTruncated SIGSEGV in /app/server (container app): core dump truncated: the dump exceeds the size limit; kept 64.0Mi of 3.0Gi",
		}, `truncated_total{namespace="shop",reason="too-large"}`},
		"opted out":          {func(c *publish.Crash) { c.Outcome.Suppressed = spool.ReasonOptedOut }, nil, `suppressed_total{namespace="shop",reason="opted-out"}`},
		"without a decision": {func(c *publish.Crash) { c.Outcome.Answered = false }, []string{captured}, "unanswered_total"},
		"unidentified":       {func(c *publish.Crash) { c.Container = unidentified }, nil, `captured_total{namespace="_unknown"}`},
		"reason":             {func(c *publish.Crash) { c.Container = unidentified }, nil, `unidentified_total{reason="exited"}`},
		// On many nodes, the workers of nginx dump core in this way. That is no problem of the
		// node.
		"privileged": {func(c *publish.Crash) {
			c.Container = unidentified
			c.Meta.Dumpable = 2
		}, nil, `captured_total{namespace="_privileged"}`},
		"copied": {func(c *publish.Crash) { requestCopy(c, &podcopy.Result{Path: "/data/core"}) }, []string{captured}, `copies_total{result="copied"}`},
		"not copied": {func(c *publish.Crash) {
			requestCopy(c, &podcopy.Result{Reason: "no-space", Problem: "not enough free space"})
		}, []string{
			captured, "CoreDumpCopyFailed SIGSEGV in /app/server (container app): failed to copy the core dump into the container: not enough free space",
		}, `copies_total{result="no-space"}`},
		"direct upload": {func(c *publish.Crash) { c.Outcome.Stored = true }, []string{captured}, `captures_total{mode="pipe",result="kept"}`},
		"no core to copy": {func(c *publish.Crash) {
			requestCopy(c, &podcopy.Result{Reason: "no-space", Problem: "the node has no core to copy"})
			c.Outcome = &spool.Outcome{Suppressed: spool.ReasonNoSpace}
		}, []string{"CoreDumpSuppressed ", "CoreDumpCopyFailed "}, `copies_total{result="no-space"}`},
		"copy interrupted": {func(c *publish.Crash) { requestCopy(c, nil) }, []string{captured, "CoreDumpCopyFailed "}, `copies_total{result="interrupted"}`},
		"suppressed, without a copy": {func(c *publish.Crash) {
			requestCopy(c, nil)
			c.Outcome = &spool.Outcome{Suppressed: spool.ReasonConcurrency}
		}, []string{"CoreDumpSuppressed "}, `captures_total{mode="pipe",result="suppressed"}`},
	} {
		t.Run(name, func(t *testing.T) {
			namespaces.values = nil // other tests have filled them
			crashSeries.counted = nil
			r, events := newReporter()
			c := newTestCrash()
			tc.change(c)
			before := value(t, tc.series)
			unanswered := value(t, "unanswered_total")
			r.CaptureEnded(t.Context(), c, admission.Counts{})
			got := events.take()
			if !slices.EqualFunc(got, tc.events, func(e event, want string) bool { return strings.HasPrefix(e.reason+" "+e.note, want) }) {
				t.Errorf("Events %+v, want %q", got, tc.events)
			}
			if n := value(t, tc.series) - before; tc.series != "" && n != 1 {
				t.Errorf("%s increased by %v", tc.series, n)
			}
			if n := value(t, "unanswered_total") - unanswered; n != 0 && tc.series != "unanswered_total" {
				t.Errorf("unanswered_total increased by %v", n)
			}
		})
	}
}

func TestCapturedDumpCreatesEventWithDownloadCommand(t *testing.T) {
	r, events := newReporter()
	r.CaptureEnded(t.Context(), newTestCrash(), admission.Counts{})
	e := events.take()[0]
	want := "SIGSEGV in /app/server (container app): core dump of 3.0Gi captured as " + newTestCrash().Name() + ", available after upload. " +
		"`kubectl coredump info web-0 -n shop` shows the crash. " +
		"To get it: kubectl get --raw /apis/coredump.example.io/v1alpha1/namespaces/shop/coredumps/" + newTestCrash().Name() + "/proxy > coredump.tar.gz"
	if e.note != want || e.kind != "Warning" || e.action != "Capture" {
		t.Errorf("Event = %+v, want a warning with the action Capture and the note %q", e, want)
	}
	if e.on.Kind != "Pod" || e.on.Namespace != "shop" || e.on.Name != "web-0" || e.on.UID != "u1" || e.on.FieldPath != "spec.containers{app}" || e.related.Kind != "CoreDump" {
		t.Errorf("on %+v, related %+v", e.on, e.related)
	}
}

func TestEventOfACollectedFileNamesItsRemoval(t *testing.T) {
	r, events := newReporter()
	c := newTestCrash()
	c.Meta.Collected = &spool.Collected{Volume: "dumps", File: "config.json", Format: "file"}
	r.CaptureEnded(t.Context(), c, admission.Counts{})
	if got, want := events.take()[0].note, "stored and removed from the volume. To get it: "; !strings.Contains(got, want) {
		t.Errorf("the Event says %q, want %q in it", got, want)
	}
}

func TestEventsOfSuppressedDumpsContainCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, events := newReporter()
		before := value(t, `suppressed_total{namespace="_unknown",reason="rate-limit"}`)
		for i := range 1000 {
			c := newTestCrash()
			c.Outcome = &spool.Outcome{Suppressed: spool.ReasonRateLimit}
			counts := admission.Counts{Since: start, Kept: 1, Unanswered: 2, Suppressed: i + 1}
			r.CaptureEnded(t.Context(), c, counts)
			if i == 240 {
				time.Sleep(15 * time.Minute)
			}
			c.Container = publish.Unidentified(identity.Node{NodeName: "node-1"}, identity.ReasonExited)
			r.CaptureEnded(t.Context(), c, counts)
		}
		got := events.take()
		if len(got) != 2 {
			t.Fatalf("%d Events", len(got))
		}
		if want := "SIGSEGV in /app/server (container app): no core dump kept: the workload or its namespace reached its hourly limit. Since 14:13 UTC, this node captured 3 and suppressed 242 dumps of this workload. `kubectl coredump info web-0 -n shop` shows the crash."; got[1].note != want {
			t.Errorf("note = %q, want %q", got[1].note, want)
		}
		if value(t, `suppressed_total{namespace="_unknown",reason="rate-limit"}`) != before+1000 ||
			value(t, `events_total{reason="CoreDumpSuppressed",result="dropped"}`) < 998 || r.omittedLines.Load() == 0 {
			t.Error("a metric did not increase")
		}
	})
}

func TestInvalidSettingsCreateEvents(t *testing.T) {
	r, events := newReporter()
	r.Decided(t.Context(), "pipe", newTestCrash().Container, &admission.Decision{Invalid: []admission.InvalidSetting{
		{Where: admission.OnPod, Key: admission.KeyMaxSize, Problem: `"x": must be a positive number of bytes such as 512Mi`, First: true},
		{Where: admission.OnNamespace, Key: admission.KeyCapture, Problem: "reported before"},
	}}, 0)
	got := events.take()
	if len(got) != 1 || got[0].note != `Invalid setting coredump.example.io/max-size of the pod: "x": must be a positive number of bytes such as 512Mi` {
		t.Errorf("Events = %+v, want only one, about the invalid max-size of the pod", got)
	}
	if value(t, `invalid_settings_total{where="namespace"}`) < 1 {
		t.Error("a metric did not increase")
	}
}

func TestEachProblemOfASettingHasItsOwnSeries(t *testing.T) {
	r, events := newReporter()
	r.InvalidSettings(t.Context(), newTestCrash().Container, []admission.InvalidSetting{
		{Where: admission.OnPod, Key: admission.KeyMaxSize, Problem: "one problem", First: true},
		{Where: admission.OnPod, Key: admission.KeyMaxSize, Problem: "another problem", First: true},
	})
	if got := events.take(); len(got) != 2 || got[0].related.FieldPath == got[1].related.FieldPath {
		t.Errorf("Events = %+v, want two with different related objects, which client-go does not join", got)
	}
}

func TestReporterWorksWithoutKubernetes(t *testing.T) {
	r := New(nil, "node-1")
	r.CaptureEnded(t.Context(), newTestCrash(), admission.Counts{})
	r.spoolFull(t.Context(), "full")
	r.Forwarded(t.Context(), "pipe", ForwardedHost)
	r.CaptureFailed(t.Context(), "socket", errors.New("broken"))
	if value(t, `forwarded_total{reason="host"}`) < 1 || value(t, `captures_total{mode="socket",result="failed"}`) < 1 {
		t.Error("a metric did not increase")
	}
}

func TestTenantsCannotCreateSeriesWithoutLimit(t *testing.T) {
	crashesTotal.Reset()
	groupCrashesTotal.Reset()
	r, _ := newReporter()
	count := func(namespace, workload string) float64 {
		return value(t, fmt.Sprintf(`crashes_total{namespace=%q,signal="SIGSEGV",workload=%q}`, namespace, workload))
	}
	for i := range 10_000 {
		c := newTestCrash()
		c.Container.Namespace = fmt.Sprint("n", i)
		c.Container.Pod = fmt.Sprint("w", i)
		r.CaptureEnded(t.Context(), c, admission.Counts{})
	}
	c := newTestCrash()
	c.Container.Namespace = "n0"
	c.Container.Pod = "w0"
	r.CaptureEnded(t.Context(), c, admission.Counts{})
	if own, rest := count("n0", "pod/w0"), count(other, other); own != 2 || rest < 9800 {
		t.Errorf("%v crashes of the first workload, %v of others", own, rest)
	}
	own := value(t, fmt.Sprintf(`group_crashes_total{group=%q,namespace="n0",workload="pod/w0"}`, crashgroup.Name(c.PodCrash())))
	if rest := value(t, `group_crashes_total{group="_other",namespace="_other",workload="_other"}`); own != 2 || rest < 9800 {
		t.Errorf("got %v crashes of the first group and %v of others, want 2 and at least 9800", own, rest)
	}
	if got := value(t, `captured_total{namespace="_other"}`); got < 9800 {
		t.Errorf("%v dumps of other namespaces", got)
	}
}

// kubectl describe searches for the UID in the annotation kubernetes.io/config.mirror of a mirror
// pod.
func TestEventsOfStaticPodsHaveTheUIDOfTheKubelet(t *testing.T) {
	c := identity.Container{Namespace: "kube-system", Pod: "etcd-node-1", PodUID: "mirror", StaticUID: "a226e9fb", Verified: true}
	if ref := podReference(c); ref.UID != "a226e9fb" {
		t.Errorf("got %q", ref.UID)
	}
}

func TestEmptyCoreIsReportedToThePodInItsPath(t *testing.T) {
	const want = "No core dump kept: the core is empty, and the node's disk may be full. " +
		"The file is core.7, from 2027-01-04 15:04 UTC."
	r, events := newReporter()
	claimed := identity.Container{Namespace: "shop", Pod: "web-0", PodUID: "u1", Container: "app"}
	for range 2 {
		r.CoreEmpty(t.Context(), claimed, "core.7", time.Date(2027, 1, 4, 15, 4, 5, 0, time.UTC))
	}
	got := events.take()
	if len(got) != 1 || got[0].note != want || got[0].reason != string(Suppressed) || got[0].on.UID != "u1" {
		t.Errorf("two empty cores create the Events %+v, want one %s of the pod u1 with %q", got, Suppressed, want)
	}
}

func TestCoreOfALoopIsCountedAndReportedToAKnownPod(t *testing.T) {
	for namespace, c := range map[string]identity.Container{
		"shop":  {Namespace: "shop", Pod: "web-0", PodUID: "u1", Container: "app"},
		unknown: {},
	} {
		r, events := newReporter()
		metric := `suppressed_total{namespace="` + namespace + `",reason="no-space"}`
		before := value(t, metric)
		r.LoopCoreRemoved(t.Context(), c, "shop/web-0/app/core.7")
		if got := value(t, metric) - before; got != 1 {
			t.Errorf("%s has increased by %v, want 1", metric, got)
		}
		got := events.take()
		if known := c.Pod != ""; known != (len(got) == 1) || known && (got[0].reason != string(Suppressed) || got[0].on.UID != "u1") {
			t.Errorf("the core of %+v creates the Events %+v, want one %s only for a known pod", c, got, Suppressed)
		}
	}
}

func TestRemovedFileIsCountedAndCausesOnlyTheEventOfAnInvalidSetting(t *testing.T) {
	r, events := newReporter()
	claimed := identity.Container{Namespace: "shop", Pod: "web-0", Container: "app"}
	const removed = `suppressed_total{namespace="shop",reason="opted-out"}`
	before := value(t, removed)
	r.FileOptedOut(t.Context(), claimed, "core.7", nil)
	if got := events.take(); len(got) != 0 {
		t.Errorf("an opt-out creates the Events %+v, want none", got)
	}
	typo := admission.InvalidSetting{Where: admission.OnNamespace, Key: admission.KeyCapture, Problem: "disabeld", First: true}
	r.FileOptedOut(t.Context(), claimed, "core.8", []admission.InvalidSetting{typo})
	if got := events.take(); len(got) != 1 || got[0].reason != string(InvalidSetting) || got[0].on.Name != "web-0" {
		t.Errorf("an invalid value creates the Events %+v, want one %s of the pod", got, InvalidSetting)
	}
	if after := value(t, removed); after != before+2 {
		t.Errorf("%s has grown from %v to %v, want by 2", removed, before, after)
	}
}

func TestCapturedEventSaysIfTheCopyIsTruncated(t *testing.T) {
	copied := &podcopy.Result{Path: "/data/core"}
	for name, tc := range map[string]struct {
		outcome spool.Outcome
		copy    *podcopy.Result
		want    bool
	}{
		"whole":                     {spool.Outcome{}, copied, false},
		"truncated":                 {spool.Outcome{Truncated: spool.ReasonTooLarge}, copied, true},
		"direct upload":             {spool.Outcome{Stored: true}, copied, true},
		"direct upload, no copy":    {spool.Outcome{Stored: true}, &podcopy.Result{Reason: "no-space"}, false},
		"direct upload, no request": {spool.Outcome{Stored: true}, nil, false},
	} {
		c := newTestCrash()
		c.Outcome = &tc.outcome
		c.Copy = tc.copy
		if note := captured(c); strings.Contains(note, "The copy in the container is truncated.") != tc.want {
			t.Errorf("%s: the note is %q, want a truncated copy: %t", name, note, tc.want)
		}
	}
}
