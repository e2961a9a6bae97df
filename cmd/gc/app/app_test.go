// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"flag"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/storage"
)

var update = flag.Bool("update", false, "write the golden files in testdata")

var now = time.Date(2026, 11, 21, 4, 0, 0, 0, time.UTC)

const day = 24 * time.Hour

func TestDryRunPrintsPlanAndRemovesNothing(t *testing.T) {
	e := newEnvironment(t, "payments", "shop")
	for i := range 4 {
		e.dump("payments/api-0/main", time.Duration(10+i)*day, 1<<20)
	}
	e.dump("payments/worker-7c5bd8f6cd-x2x9k/sidecar", 45*day, 300<<10)
	e.dump("shop/checkout/app", 2*day, 3<<20)
	e.dump("shop/checkout/app", day, 20<<20)
	e.dump("left-the-cluster/job/main", 50*day, 5<<10)
	e.dump("kept/pod/main", time.Hour, 5<<10)
	orphan := e.dump("shop/orphan/app", 3*day, 1<<10)
	if _, err := e.objects.Delete(t.Context(), orphan.Record()); err != nil {
		t.Fatal(err)
	}
	e.put("other/object", "data", 0)
	e.crash("shop", "c0ffee", 371*day)
	e.crash("shop", "c0ffee", 370*day)
	e.crash("shop", "c0ffee", 300*day)
	e.crash(storage.UnknownNamespace, "node-1", 370*day)
	for _, m := range []struct {
		id  string
		age time.Duration
	}{{"5b1c", 40 * day}, {"77aa", 36 * day}} {
		file, info := storage.Module{Namespace: "payments", NamespaceUID: "c0ffee", BuildID: m.id}.Keys()
		e.put(file, strings.Repeat("x", 2<<20), m.age)
		e.put(info, "{}", m.age)
	}
	e.now = now.Add(-8 * day)
	e.run("--gone-namespace-grace=7d") // records the missing namespace
	e.now = now
	before := e.files()

	code := e.run("--dry-run", "--max-age=30d", "--max-per-container=3", "--max-bytes-per-namespace=10Mi", "--gone-namespace-grace=7d")
	if code != exitIncomplete { // the limits are new
		t.Errorf("exit code %d\n%s", code, e.log)
	}
	if got := e.files(); !maps.Equal(got, before) {
		t.Errorf("left %q, want %q", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(before)))
	}
	golden := filepath.Join("testdata", "plan.txt")
	if *update {
		if err := os.WriteFile(golden, []byte(e.out), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if e.out != string(want) {
		t.Errorf("got\n%s\nwant (go test -update writes the golden file)\n%s", e.out, want)
	}
}

func TestRunRemovesOnlySelectedDumps(t *testing.T) {
	e := newEnvironment(t, "a")
	e.dump("a/old/main", 31*day, 10)
	e.dump("a/young/main", 29*day, 10)
	foreign := map[string]string{"a/old/notes.txt": "notes", "reports/2020/q1.json": "report"}
	for name, data := range foreign {
		e.put(name, data, 1000*day)
	}
	e.want(e.run("--max-age=30d"), exitDone, "young")
	files := e.files()
	for name, data := range foreign {
		if files[name] != data {
			t.Errorf("%s is %q, want %q", name, files[name], data)
		}
	}
	e.contains(e.log, "removed=1")
	e.contains(e.log, "kept=1")
	e.contains(e.log, "unrelatedObjects=2")
}

func TestInvalidOptionsAreReportedTogether(t *testing.T) {
	e := newEnvironment(t)
	e.dump("a/old/main", 100*day, 10)
	bad := policyFile(t, "namespaces: {a: {maxAge: soon, keepLast: -1}, a/b: {}, _known: {}, b: {maxPerContainer: 1, keepLast: 2}}")
	code := e.runContext(t.Context(), "--store=ftp://x", "--max-age=30m", "--keep-last=-1", "--max-per-container=-1", "--max-bytes=lots", "--max-bytes-per-namespace=-1Gi",
		"--orphan-grace=1s", "--max-delete-percent=0", "--min-retention=1", "--unfinished-upload-grace=x", "--gone-namespace-grace=-5d", "--timeout=-1s", "--metrics-textfile=x", "--push-gateway=x", bad)
	e.want(code, exitUsage, "old")
	for _, want := range []string{
		"--store", "--max-age 30m: must be at least 1h", "--keep-last -1", "--max-per-container -1", `--max-bytes "lots": must be a number of bytes`, "--max-delete-percent 0: must be from 1 to 100", `--min-retention "1": must be a duration`,
		`--max-bytes-per-namespace "-1Gi"`, "--orphan-grace 1s: must be at least 1h", "--unfinished-upload-grace", "--gone-namespace-grace", "--timeout -1s",
		"--metrics-textfile", "--push-gateway", `namespaces.a.maxAge "soon"`, "namespaces.a.keepLast -1", `"a/b": must be the name of a namespace`, `"_known": must be the name of a namespace`,
		"namespaces.b.maxPerContainer 1: must not be lower than keepLast (2)",
	} {
		e.contains(e.out, want)
	}
}

func TestInvalidCommandLinesAreRejected(t *testing.T) {
	for _, args := range [][]string{{}, {"--store=file:///tmp", "--no-such-flag"}, {"--store=file:///tmp", "argument"}, {"--config=/nonexistent", "--store=file:///tmp"}} {
		e := newEnvironment(t)
		if code := e.runContext(t.Context(), args...); code != exitUsage || e.out == "" {
			t.Errorf("%q: exit code %d, output %q", args, code, e.out)
		}
	}
}

func TestNamespaceLimitsReplaceFlags(t *testing.T) {
	e := newEnvironment(t)
	e.dump("a/old-a/main", 31*day, 10)
	e.dump("b/old-b/main", 31*day, 10)
	e.dump("c/young-c/main", 2*day, 10)
	e.dump("d/old-d/main", 31*day, 10)
	policy := policyFile(t, "namespaces:\n  a: {maxAge: 90d}\n  b: {maxAge: \"0\"}\n  c: {maxAge: 1d}\n  d: {maxBytes: 1Gi}\n")
	e.want(e.run("--max-age=30d", policy), exitDone, "old-a", "old-b")
}

func TestNamespaceRuleIsSkippedWithoutAPIServer(t *testing.T) {
	for name, client := range map[string]*fake.Clientset{"unavailable": fake.NewClientset(), "without kube-system": fake.NewClientset(&corev1.Namespace{Name: "x"})} {
		t.Run(name, func(t *testing.T) {
			if name == "unavailable" {
				client.PrependReactor("list", "namespaces", func(clienttesting.Action) (bool, runtime.Object, error) {
					return true, nil, apierrors.NewServiceUnavailable("unavailable")
				})
			}
			e := newEnvironment(t)
			e.client = client
			e.dump("a/old/main", 31*day, 10)
			e.dump("gone/gone/main", 20*day, 10)
			e.want(e.run("--max-age=30d", "--gone-namespace-grace=7d"), exitIncomplete, "gone")
			e.contains(e.log, "Skipped some retention rules")
			e.contains(e.log, `skippedRules=["gone-namespace"]`)
		})
	}
}

func TestCrashRecordsAreReportedSeparately(t *testing.T) {
	e := newEnvironment(t)
	e.dump("a/pod/main", day, 10)
	old := e.crash("a", "1", 366*day)
	young := e.crash("a", "1", 364*day)
	textfile := filepath.Join(t.TempDir(), "gc.prom")
	e.want(e.run("--max-crash-age=0"), exitDone, "pod")
	if e.files()[old.Record()] == "" {
		t.Error("without a maximum age, the record was removed")
	}
	e.want(e.run(confirm, "--metrics-textfile="+textfile), exitDone, "pod")
	files := e.files()
	if files[old.Record()] != "" || files[young.Record()] == "" {
		t.Errorf("left %q, want %s and not %s", slices.Sorted(maps.Keys(files)), young.Record(), old.Record())
	}
	text, err := os.ReadFile(textfile)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`coredump_gc_removed_dumps{rule="max-age"} 0`, "coredump_gc_kept_dumps 1", "coredump_gc_foreign_bytes 0",
		"coredump_gc_removed_crash_records 1", "coredump_gc_kept_crash_records 1", "coredump_gc_kept_crash_record_bytes 2",
	} {
		e.contains(string(text), want)
	}
	for _, want := range []string{"removed=0", "kept=1", "removedCrashRecords=1", "keptCrashRecords=1", "unrelatedObjects=0"} {
		e.contains(e.log, want)
	}
}

func TestMetricsAreWrittenAndPushed(t *testing.T) {
	var pushed string
	gateway := httptest.NewTestServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		pushed = r.Method + " " + r.URL.Path + " " + string(body)
	}))
	gateway.Start()
	e := newEnvironment(t)
	e.dump("a/old/main", 31*day, 10)
	e.dump("a/young/main", day, 10)
	textfile := filepath.Join(t.TempDir(), "gc.prom")
	e.want(e.run("--max-age=30d", "--metrics-textfile="+textfile, "--push-gateway="+gateway.URL), exitDone, "young")

	text, err := os.ReadFile(textfile)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`coredump_gc_removed_dumps{rule="max-age"} 1`, `coredump_gc_removed_dumps{rule="orphan"} 0`, "coredump_gc_kept_dumps 1",
		"coredump_gc_last_exit_code 0", "coredump_gc_last_success_timestamp_seconds ", "coredump_gc_last_run_timestamp_seconds ",
	} {
		e.contains(string(text), want)
	}
	e.contains(pushed, "POST /metrics/job/coredump-gc")
	e.contains(pushed, "coredump_gc_removed_dumps")

	gateway.Close()
	e.want(e.run("--max-age=30d", "--push-gateway="+gateway.URL), exitIncomplete, "young")
	e.contains(e.log, "Failed to write or push the metrics")
}

func TestPasswordOfThePushgatewayIsNotPrinted(t *testing.T) {
	gateway := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password == "SECRET" {
			w.WriteHeader(http.StatusTeapot)
		}
	}))
	gateway.Start()
	host := gateway.Listener.Addr().String()
	for url, want := range map[string]string{
		"http://alice:SECRET@" + host:   "418 while pushing to http://xxxxx@" + host,
		"http://alice:SECRET/x@" + host: "must be an http or https URL",
		"alice:SECRET@" + host:          "must be an http or https URL",
	} {
		e := newEnvironment(t)
		e.run("--max-age=30d", "--push-gateway="+url)
		output := e.log + e.out
		if strings.Contains(output, "SECRET") || !strings.Contains(output, want) {
			t.Errorf("with %s, gc printed %q, want %q and no password", url, output, want)
		}
	}
}

func TestHelpListsExitCodesAndFlags(t *testing.T) {
	e := newEnvironment(t)
	if code := e.runContext(t.Context(), "--help"); code != exitDone {
		t.Errorf("exit code %d", code)
	}
	for _, want := range []string{"Exit codes:", "--dry-run", "--gone-namespace-grace", "s3://bucket/prefix", "--logging-format", "--version"} {
		e.contains(e.out, want)
	}
}
