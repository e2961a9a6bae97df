// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/released"
)

// TestDumpsOfReleasedNodeHandlersAreUploaded starts the node handler with the directory that the
// node handler of a release left when it was killed. Without a cluster, it uploads the dumps of
// pods that were identified before. The others wait on the node.
func TestDumpsOfReleasedNodeHandlersAreUploaded(t *testing.T) {
	want := []string{"checkout 162920", "web-0 162920", "web-0 90000 truncated"}
	for _, release := range released.Releases(t) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(released.Extract(t, release), "node")
			quarantined, err := filepath.Glob(filepath.Join(dir, ".aside", "*"))
			must(t, err)
			store := "file://" + t.TempDir()
			h := startProcess(t, nil, "--store="+store, "--core-name-template=core-%e-%t-%p-%s", "--settle=10ms", dir)
			h.eventually(t, "the identified dumps are uploaded", func() bool { return len(uploaded(t, store)) >= len(want) })
			if got := uploaded(t, store); !slices.Equal(got, want) {
				t.Errorf("uploaded %q, want %q", got, want)
			}
			waiting, err := filepath.Glob(filepath.Join(dir, ".spool", "*", "*", "core"))
			if err != nil || len(waiting) < 2 {
				t.Errorf("the dumps %q wait on the node, want 2; %v", waiting, err)
			}
			if left, err := filepath.Glob(filepath.Join(dir, ".aside", "*")); err != nil || !slices.Equal(left, quarantined) {
				t.Errorf("the quarantine contains %q, want %q; %v", left, quarantined, err)
			}
		})
	}
}

// TestRepeatsOfReleasedNodeHandlersAreStored starts the node handler with a directory in which a
// release has left the record of one crash, and an open collection of three more.
func TestRepeatsOfReleasedNodeHandlersAreStored(t *testing.T) {
	t.Parallel()
	withoutRecords := []string{"28eaaf1", "3dd5ff1"}
	released.Each(t, released.Releases(t), withoutRecords, checkRepeatsOfRelease)
}

func checkRepeatsOfRelease(t *testing.T, release string) {
	t.Helper()
	dir := filepath.Join(released.Extract(t, release), "node")
	if open, err := filepath.Glob(filepath.Join(dir, ".spool", "records", "*.open")); err != nil || len(open) != 1 {
		t.Fatalf("the release has left the collections %q, want one; %v", open, err)
	}
	store := "file://" + t.TempDir()
	h := startProcess(t, nil, "--store="+store, dir)
	var got []string
	h.eventually(t, "the records of the crash loop are stored", func() bool {
		got = nil
		for l, err := range storage.NewCrashes(openStore(t, store)).ListUpTo(t.Context(), storage.Scope{}, "", 100) {
			must(t, err)
			if c := l.Record; c.Spec.PodName == "loop" && c.Status.Core.State == v1alpha1.CoreMissing {
				repeats := cmp.Or(c.Status.Repeats, &v1alpha1.CrashRepeats{})
				got = append(got, fmt.Sprintf("%s with %d repeats", c.Status.Core.Reason, repeats.Count))
			}
		}
		return len(got) >= 2
	})
	slices.Sort(got)
	if want := []string{"rate-limit with 0 repeats", "rate-limit with 2 repeats"}; !slices.Equal(got, want) {
		t.Errorf("the crash loop has the records %q, want %q", got, want)
	}
}

func TestExitOfReleasedNodeHandlerIsStoredWithItsLog(t *testing.T) {
	t.Parallel()
	store := "file://" + t.TempDir()
	h := startProcess(t, nil, "--store="+store, "--capture-exits", "--capture-exit-logs",
		"--cri-endpoint=unix://"+filepath.Join(t.TempDir(), "none"),
		filepath.Join(released.ExtractFile(t, "c900035f", "crashes.tar.gz"), "node"))
	crashes := storage.NewCrashes(openStore(t, store))
	var record *v1alpha1.PodCrash
	h.eventually(t, "the record of the exit is stored", func() bool {
		for l, err := range crashes.ListUpTo(t.Context(), storage.Scope{}, "", 100) {
			must(t, err)
			if l.Record.Spec.PodName == "stock-vtvtj" {
				record = l.Record
			}
		}
		return record != nil
	})
	if got, want := record.Status.Summary.Text, "exit code 2: connection refused"; got != want {
		t.Errorf("the record says %q, want %q", got, want)
	}
	log, err := crashes.Log(t.Context(), record)
	must(t, err)
	if want := "error: dial tcp 10.0.0.7:5432: connect: connection refused"; !slices.Contains(log.Lines, want) {
		t.Errorf("the log has the lines %q, want %q", log.Lines, want)
	}
}

// The spool has a dump with memory.json, and a core of full length with the file unchecked.
func TestMemorySamplesAndUncheckedCoreOfReleaseAreUploaded(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(released.ExtractFile(t, "c900035f", "spool.tar.gz"), "node")
	// After a reboot, the core would count as truncated even without that file.
	path := filepath.Join(dir, ".spool", "incoming", "01798602404-42-0db9d162a318-b503615089d8", "meta.json")
	meta, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, bytes.Replace(meta, []byte(`"bootID":"b"`), fmt.Appendf(nil, `"bootID":%q`, spool.BootID()), 1), 0o600))

	store := "file://" + t.TempDir()
	h := startProcess(t, nil, "--store="+store, dir)
	h.eventually(t, "both dumps are uploaded", func() bool { return len(uploaded(t, store)) >= 2 })
	if got, want := uploaded(t, store), []string{"feed 16384 truncated", "feed 65536"}; !slices.Equal(got, want) {
		t.Errorf("uploaded %q, want %q", got, want)
	}
	memory := storagetest.Dumps(t, openStore(t, store))[0].Spec.Process.Memory
	last := v1alpha1.MemorySample{MillisecondsBeforeExit: 1511, Anonymous: 90 << 20}
	if memory == nil || memory.Limit != 128<<20 || len(memory.Samples) != 14 || memory.Samples[13] != last {
		t.Errorf("the first dump has the memory %+v, want a limit of 128 MiB and 14 samples up to %+v", memory, last)
	}
}

// The release was killed while the store refused two heap dumps, a core from a volume, and the
// record of an exit. Another exit waited for that core. The pods had opted out, but a flag of that
// release let their namespace override that.
func TestDumpsFromVolumesOfReleaseAreStoredWithTheirExits(t *testing.T) {
	t.Parallel()
	t.Run("as recorded", func(t *testing.T) { checkDumpsFromVolumes(t, "disabled", "") })
	t.Run("without the opt-out", func(t *testing.T) { checkDumpsFromVolumes(t, "enabled", " stderr fatal: request 17 failed") })
}

// checkDumpsFromVolumes sets capture for the pod of the waiting exit. log is what must be stored
// with its core.
func checkDumpsFromVolumes(t *testing.T, capture, log string) {
	t.Helper()
	dir := filepath.Join(released.ExtractFile(t, "69d4ad1e", "crashes.tar.gz"), "node")
	exit := filepath.Join(dir, ".spool/exits/4a74d766212862ef7de790e93952a35593704197c70716529e3f544aa1cec919.json")
	saved, err := os.ReadFile(exit)
	must(t, err)
	must(t, os.WriteFile(exit, []byte(strings.Replace(string(saved), `capture":"disabled"`, `capture":"`+capture+`"`, 1)), 0o600))
	store := "file://" + t.TempDir()
	h := startWithDefaultNames(t, nil, "--store="+store, "--kubernetes=required", "--kubeconfig="+serveClusterOfRelease(t, capture),
		"--events=false", "--node-name=node-1", "--capture-exits", "--capture-exit-logs",
		"--cri-endpoint=unix://"+filepath.Join(t.TempDir(), "none"), dir)
	h.drain(t, dir)

	bucket := openStore(t, store)
	var got []string
	for _, d := range storagetest.Dumps(t, bucket) {
		c := d.Spec.Capture
		got = append(got, fmt.Sprintf("%s %s/%s format=%s snapshot=%t %d %.8s%s", d.Name, c.Volume, c.File, c.Format,
			d.Spec.Process.Snapshot, d.Status.Size, d.Status.SHA256, loggedWithDump(t, bucket, d)))
	}
	want := []string{
		"billing.app.20261230t120026z-556ebf6f98 dumps/java_pid1.hprof.gz format=hprof snapshot=true 4999213 e487680f",
		"mail.app.20261230t120022z-6c4791e582 dumps/root.heapsnapshot format=heapsnapshot snapshot=true 981 8390cf64",
		"search.app.20261230t120024z-7de167a935 dumps/core.1 format= snapshot=false 176128 33a6e4e2" + log,
	}
	if !slices.Equal(got, want) {
		t.Errorf("the dumps are %q, want %q", got, want)
	}

	got = nil
	crashes := storage.NewCrashes(bucket)
	for l, err := range crashes.ListUpTo(t.Context(), storage.Scope{}, "", 100) {
		must(t, err)
		text := fmt.Sprint(l.Record.Name, " ", l.Record.Status.Core.State)
		if l.Record.Spec.Process.Exit != nil {
			log, err := crashes.Log(t.Context(), l.Record)
			must(t, err)
			text += fmt.Sprint(" ", log.Lines)
		}
		got = append(got, text)
	}
	slices.Sort(got)
	want = []string{
		"billing.app.20261230t120026z-556ebf6f98 Stored",
		"billing.app.20261230t120026z-5f00183208 Missing [Terminating due to java.lang.OutOfMemoryError: Java heap space]",
		"mail.app.20261230t120022z-6c4791e582 Stored",
		"search.app.20261230t120024z-7de167a935 Stored",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the crashes are %q, want %q", got, want)
	}
}

// The release was killed while the store refused a heap dump that it had searched, a collected
// file, and a core that it had joined with an exit. It had already sent their Events.
func TestHoldersFileAndJoinedCoreOfReleaseAreStored(t *testing.T) {
	t.Parallel()
	t.Run("without a cluster", func(t *testing.T) { checkHoldersFileAndJoinedCore(t, "--kubernetes=off") })
	t.Run("with a cluster", func(t *testing.T) {
		checkHoldersFileAndJoinedCore(t, "--kubernetes=required", "--kubeconfig="+serveObjects(t, map[string]string{
			"/api/v1/namespaces/kube-system": `{"apiVersion": "v1", "kind": "Namespace",
				"metadata": {"name": "kube-system", "uid": "710c885b-206e-4f71-af58-6900917e8dea"}}`,
			"/api/v1/namespaces/promises-shop": `{"apiVersion": "v1", "kind": "Namespace",
				"metadata": {"name": "promises-shop", "uid": "0697eea5-d190-4c03-b4eb-4bf13cc6df0d",
					"creationTimestamp": "2026-12-31T08:57:52Z"}}`,
			"/api/v1/pods": `{"apiVersion": "v1", "kind": "PodList", "metadata": {"resourceVersion": "1"}}`,
		}))
	})
}

func checkHoldersFileAndJoinedCore(t *testing.T, flags ...string) {
	t.Helper()
	dir := filepath.Join(released.ExtractFile(t, "18891cf0", "crashes.tar.gz"), "node")
	h, store := startWithExits(t, dir, flags...)
	h.drain(t, dir)

	bucket := openStore(t, store)
	var got []string
	for _, d := range storagetest.Dumps(t, bucket) {
		got = append(got, fmt.Sprintf("%s format=%s %d %.8s%s%s", d.Name, d.Spec.Capture.Format,
			d.Status.Size, d.Status.SHA256, javaHolders(d.Status.Summary), loggedWithDump(t, bucket, d)))
	}
	want := []string{
		"audit.app.20261231t092435z-cf158c59c3 format=file 19 b311e6e7",
		"billing.app.20261231t092431z-05e10f75d8 format=hprof 13196664 6bea0c0d Shop.ORDERS=11611866",
		"search.app.20261231t092435z-b3404d2c51 format= 176128 61fb3a14 stderr fatal: request 17 failed",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the dumps are %q, want %q", got, want)
	}

	got = nil
	for l, err := range storage.NewCrashes(bucket).ListUpTo(t.Context(), storage.Scope{}, "", 100) {
		must(t, err)
		c := l.Record
		got = append(got, fmt.Sprintf("%s %s snapshot=%t%s", c.Name, c.Status.Core.State,
			c.Spec.Process.Snapshot, javaHolders(c.Status.Summary)))
	}
	slices.Sort(got)
	want = []string{
		"audit.app.20261231t092435z-cf158c59c3 Stored snapshot=true",
		"billing.app.20261231t092431z-05e10f75d8 Stored snapshot=true Shop.ORDERS=11611866",
		"search.app.20261231t092435z-b3404d2c51 Stored snapshot=false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the crashes are %q, want %q", got, want)
	}
}

// The release was killed while the store refused a core of a pod that was being deleted, a heap
// dump that it had searched, a file of a running container, and the record of an exit.
func TestCircumstancesInTheSpoolOfReleaseAreStored(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(released.ExtractFile(t, "a16488f1", "crashes.tar.gz"), "node")
	h, store := startWithExits(t, dir, "--kubernetes=off")
	h.drain(t, dir)

	bucket := openStore(t, store)
	dumps := storagetest.Dumps(t, bucket)
	var got []string
	for _, d := range dumps {
		got = append(got, fmt.Sprintf("%s format=%s %d %.8s heap=%d%s", d.Name, d.Spec.Capture.Format,
			d.Status.Size, d.Status.SHA256, d.Spec.JavaHeapLimit, javaHolders(d.Status.Summary)))
	}
	want := []string{
		"audit.app.20270101t041421z-daa50fe08b format=file 15 5ab0ecf2 heap=0",
		"billing.app.20270101t041414z-f438199d02 format=hprof 16938898 a609666e heap=16777216 Shop.AUDIT.entries=15200713",
		"search.app.20270101t041419z-6c62e9ad8b format= 147456 f63c00ec heap=0",
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the dumps are %q, want %q", got, want)
	}
	if got := dumps[1].Status.Summary.Heap.JavaDump.Variables[0].EntryType; got != "Order" {
		t.Errorf("the entries in the heap dump have the type %q, want Order", got)
	}
	core := dumps[2]
	if p := core.Spec.Process; !p.PodStopping || p.DumpMilliseconds != 56 {
		t.Errorf("the core has the process %+v, want a stopping pod and 56 ms for the dump", p)
	}
	if got := core.Status.Summary.InstructionSet; got != "AVX-512" {
		t.Errorf("the core has the instruction set %q, want AVX-512", got)
	}
	files := contextOfDump(t, bucket, core)
	hasHints := bytes.Contains(contextarchive.Find(files, contextarchive.StacksFile), []byte(`"hints"`))
	if len(files) != 12 || !hasHints || contextarchive.Find(files, contextarchive.DigestsFile) == nil {
		t.Errorf("the crash context is %s, want 12 files with digests and hints", files)
	}

	want = []string{"billing.app.20270101t041415z-a4c9b57836 [Terminating due to java.lang.OutOfMemoryError: Java heap space]"}
	if got := exitsWithLogs(t, bucket); !slices.Equal(got, want) {
		t.Errorf("the exits are %q, want %q", got, want)
	}
}

// The release was killed while the store refused the cores of a probe and of a child process, three
// files of a failed run, and the records of two exits. A third exit waits for a cluster.
func TestRunsWithTwoFailuresInTheSpoolOfReleaseAreStored(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(released.ExtractFile(t, "acaf7be7", "crashes.tar.gz"), "node")
	h, store := startWithExits(t, dir, "--kubernetes=off")
	h.drainOnly(t, dir, "ready", "records")

	bucket := openStore(t, store)
	var got []string
	for _, d := range storagetest.Dumps(t, bucket) {
		text := fmt.Sprintf("%s format=%s %d %.8s entered=%t", d.Name, d.Spec.Capture.Format,
			d.Status.Size, d.Status.SHA256, d.Spec.Process.Entered)
		if d.Status.Context != nil {
			files := contextOfDump(t, bucket, d)
			text += fmt.Sprintf(" files=%d auxv=%.4x", len(files), sha256.Sum256(contextarchive.Find(files, "proc/auxv")))
		}
		got = append(got, text)
	}
	want := []string{
		"audit.app.20270102t074253z-dc29b83904 format=file 15 5ab0ecf2 entered=false",
		"audit.app.20270102t074257z-2572a97d0f format=file 15 40cd163a entered=false",
		"audit.app.20270102t074301z-6f0fbff2a2 format=file 15 8780d0bf entered=false",
		"search.app.20270102t074250z-889d2958b7 format= 147456 ec3d6643 entered=true files=13 auxv=b87d0a0d",
		"worker.app.20270102t074326z-9884e0f065 format= 147456 0060c6b7 entered=false files=13 auxv=1ca384bd",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the dumps are %q, want %q", got, want)
	}

	got = nil
	for l, err := range storage.NewCrashes(bucket).ListUpTo(t.Context(), storage.Scope{}, "", 100) {
		must(t, err)
		c := l.Record
		got = append(got, fmt.Sprintf("%s %s entered=%t", c.Name, c.Status.Core.State, c.Spec.Process.Entered))
	}
	slices.Sort(got)
	want = []string{
		"audit.app.20270102t074253z-dc29b83904 Stored entered=false",
		"audit.app.20270102t074257z-2572a97d0f Stored entered=false",
		"audit.app.20270102t074301z-6f0fbff2a2 Stored entered=false",
		"audit.app.20270102t074305z-c801c84b66 Missing entered=false",
		"search.app.20270102t074250z-889d2958b7 Stored entered=true",
		"search.app.20270102t074253z-2c2447fa62 Missing entered=false",
		"worker.app.20270102t074326z-9884e0f065 Stored entered=false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the crashes are %q, want %q", got, want)
	}

	want = []string{
		"audit.app.20270102t074305z-c801c84b66 [the audit has failed]",
		"search.app.20270102t074253z-2c2447fa62 [dial tcp 10.0.0.7:5432: connect: connection refused]",
	}
	if got := exitsWithLogs(t, bucket); !slices.Equal(got, want) {
		t.Errorf("the exits are %q, want %q", got, want)
	}
	checkWaitingExits(t, dir, "0b8f77a1") // worker
}

// The release was killed while the store refused three cores and the records of three exits. The
// decision was final for reports, provisional for fresh, and missing for frozen. Two more exits
// wait for a cluster.
func TestProbesAndPodMemoryInTheSpoolOfReleaseAreStored(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(released.ExtractFile(t, "a62ab79d", "crashes.tar.gz"), "node")
	h, store := startWithExits(t, dir, "--kubernetes=off")
	h.drainOnly(t, dir, "ready", "records")

	bucket := openStore(t, store)
	var got []string
	for _, d := range storagetest.Dumps(t, bucket) {
		files := contextOfDump(t, bucket, d)
		got = append(got, fmt.Sprintf("%s %d %.8s files=%d digests=%t afterCrash=%d", d.Name, d.Status.Size,
			d.Status.SHA256, len(files), contextarchive.Find(files, "digests.json") != nil,
			bytes.Count(contextarchive.Find(files, "log.txt"), []byte("(logged after the crash)\n"))))
	}
	want := []string{
		"fresh.app.20270104t013906z-e9754e0f80 147456 eb604100 files=13 digests=true afterCrash=0",
		"frozen.app.20270104t013908z-a56df2bd6a 147456 e4c685af files=12 digests=false afterCrash=0",
		"reports.app.20270104t013901z-7c9e719860 147456 1f8a3337 files=13 digests=true afterCrash=1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the dumps are %q, want %q", got, want)
	}

	got = nil
	saved := filepath.Join(released.ExtractFile(t, "a62ab79d", "crashes.tar.gz"), "node")
	for l, err := range storage.NewCrashes(bucket).ListUpTo(t.Context(), storage.Scope{}, "", 100) {
		must(t, err)
		text := fmt.Sprint(l.Record.Name, " ", l.Record.Status.Core.State)
		if exit := l.Record.Spec.Process.Exit; exit != nil {
			checkStoredExit(t, bucket, l.Record, saved)
			text += fmt.Sprintf(" probe=%t podMemory=%t", exit.Probe != nil, exit.PodMemory != nil)
			if exit.TraceSeconds != nil {
				text += fmt.Sprint(" traceSeconds=", *exit.TraceSeconds)
			}
		}
		got = append(got, text)
	}
	slices.Sort(got)
	want = []string{
		"fresh.app.20270104t013906z-e9754e0f80 Stored",
		"frozen.app.20270104t013908z-a56df2bd6a Stored",
		"index.app.20270104t013918z-fc30ca1cb5 Missing probe=false podMemory=true",
		"mail.app.20270104t013918z-235c11b730 Missing probe=true podMemory=false traceSeconds=18",
		"reports.app.20270104t013901z-7c9e719860 Stored",
		"worker.app.20270104t013922z-d3b628c2ea Missing probe=true podMemory=false traceSeconds=1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the crashes are %q, want %q", got, want)
	}
	checkWaitingExits(t, dir, "470cf9f8", "d83f85c2") // queue and worker
}

// The release was killed just after the direct uploads of cut and bare, and that of retry had
// failed. Two more entries wait for a cluster.
func TestDirectUploadsOfReleaseStayWhole(t *testing.T) {
	t.Parallel()
	data := released.ExtractFile(t, "61fdffa7", "crashes.tar.gz")
	dir, store := filepath.Join(data, "node"), "file://"+filepath.Join(data, "bucket")
	h := startProcess(t, nil, "--store="+store, dir)
	h.eventually(t, "only the entries without an identity wait", func() bool {
		waiting, _ := filepath.Glob(filepath.Join(dir, ".spool", "ready", "*"))
		return len(waiting) == 2
	})
	var got []string
	for _, d := range storagetest.Dumps(t, openStore(t, store)) {
		got = append(got, fmt.Sprintf("%s %d %.8s truncated=%t", d.Spec.PodName, d.Status.Size, d.Status.SHA256, d.Status.Truncated))
	}
	slices.Sort(got)
	want := []string{
		"bare 147456 7a25ff00 truncated=false",
		"checkout 147456 b0b54b39 truncated=false",
		"cut 8536064 2b20ce32 truncated=false",
		"direct 147456 51be8e13 truncated=false",
		"large 8536064 007befe5 truncated=false",
		"retry 6230016 59123a4c truncated=true",
		"unknown 147456 b0b54b39 truncated=false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the dumps are %q, want %q", got, want)
	}
}

// checkStoredExit compares the spec and the log of a stored exit with its record in dir, which is
// an unused copy of the directory of a node.
func checkStoredExit(t *testing.T, b storage.Bucket, c *v1alpha1.PodCrash, dir string) {
	t.Helper()
	key, err := storage.ParseName(c.Namespace, c.Name)
	must(t, err)
	data, err := os.ReadFile(filepath.Join(dir, ".spool", "records", key.ID+".json"))
	must(t, err)
	var saved struct {
		Crash struct{ Spec any }
		Log   []byte
	}
	must(t, json.Unmarshal(data, &saved))

	var spec any
	data, err = json.Marshal(c.Spec)
	must(t, err)
	must(t, json.Unmarshal(data, &spec))
	for _, change := range released.Changes("spec", saved.Crash.Spec, spec) {
		t.Errorf("%s is not stored as the release has saved it: %s", c.Name, change)
	}

	var want struct{ Text string }
	z, err := gzip.NewReader(bytes.NewReader(saved.Log))
	must(t, err)
	must(t, json.NewDecoder(z).Decode(&want))
	log, err := storage.NewCrashes(b).Log(t.Context(), c)
	must(t, err)
	if log.Text != want.Text {
		t.Errorf("the log of %s is %q, want %q", c.Name, log.Text, want.Text)
	}
}

// checkWaitingExits compares the exits that wait in dir with the first eight digits of their
// container IDs, sorted.
func checkWaitingExits(t *testing.T, dir string, want ...string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, ".spool", "exits", "*.json"))
	must(t, err)
	var got []string
	for _, file := range files {
		got = append(got, fmt.Sprintf("%.8s", filepath.Base(file)))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the exits %q wait, want %q", got, want)
	}
}

// startWithExits starts a node handler that records exits and their logs, without a container
// runtime. It also returns the URL of the new store.
func startWithExits(t *testing.T, dir string, flags ...string) (h *process, store string) {
	t.Helper()
	store = "file://" + t.TempDir()
	return startWithDefaultNames(t, nil, append(flags, "--store="+store, "--node-name=node-1", "--capture-exits",
		"--capture-exit-logs", "--cri-endpoint=unix://"+filepath.Join(t.TempDir(), "none"), dir)...), store
}

// exitsWithLogs returns the name of each stored exit with the lines of its log, sorted.
func exitsWithLogs(t *testing.T, b storage.Bucket) (exits []string) {
	t.Helper()
	crashes := storage.NewCrashes(b)
	for l, err := range crashes.ListUpTo(t.Context(), storage.Scope{}, "", 100) {
		must(t, err)
		if l.Record.Spec.Process.Exit != nil {
			log, err := crashes.Log(t.Context(), l.Record)
			must(t, err)
			exits = append(exits, fmt.Sprint(l.Record.Name, " ", log.Lines))
		}
	}
	slices.Sort(exits)
	return exits
}

// javaHolders returns " NAME=BYTES" for each variable that holds memory in a heap dump.
func javaHolders(s *v1alpha1.CrashSummary) string {
	if s == nil || s.Heap == nil || s.Heap.JavaDump == nil {
		return ""
	}
	var text strings.Builder
	for _, v := range s.Heap.JavaDump.Variables {
		fmt.Fprintf(&text, " %s=%d", v.Name, v.Bytes)
	}
	return text.String()
}

// drain waits until the spool in dir is empty, and then ends the node handler.
func (h *process) drain(t *testing.T, dir string) {
	t.Helper()
	h.drainOnly(t, dir, "ready", "exits", "records")
}

// drainOnly is like drain, but waits only for the named directories of the spool.
func (h *process) drainOnly(t *testing.T, dir string, names ...string) {
	t.Helper()
	h.eventually(t, "nothing waits in the spool", func() bool {
		return !slices.ContainsFunc(names, func(name string) bool {
			waiting, err := filepath.Glob(filepath.Join(dir, ".spool", name, "*")) // the directory can be missing
			must(t, err)
			return len(waiting) > 0
		})
	})
	must(t, h.terminate(t))
}

// serveClusterOfRelease serves the namespaces of release 69d4ad1e and its failed pod search, which
// has the given value of capture. It returns the path of a kubeconfig.
func serveClusterOfRelease(t *testing.T, capture string) (kubeconfig string) {
	t.Helper()
	return serveObjects(t, map[string]string{
		"/api/v1/namespaces/kube-system": `{"apiVersion": "v1", "kind": "Namespace",
			"metadata": {"name": "kube-system", "uid": "941a4c0c-41da-4adf-a542-f4f7d57554c4"}}`,
		"/api/v1/namespaces/promises-shop": `{"apiVersion": "v1", "kind": "Namespace",
			"metadata": {"name": "promises-shop", "uid": "28cb6309-a993-4323-8f4d-38f132fc9b29",
				"creationTimestamp": "2026-12-30T11:46:46Z", "labels": {"coredump.example.io/capture": "enabled"}}}`,
		"/api/v1/pods": `{"apiVersion": "v1", "kind": "PodList", "metadata": {"resourceVersion": "1"}, "items": [{
			"metadata": {"namespace": "promises-shop", "name": "search", "uid": "68346654-1175-4020-afa2-1b3de7de2192",
				"creationTimestamp": "2026-12-30T12:00:08Z",
				"annotations": {"coredump.example.io/capture": "` + capture + `", "coredump.example.io/collect-volume": "dumps"}},
			"spec": {"nodeName": "node-1", "restartPolicy": "Never", "containers": [{"name": "app"}]},
			"status": {"phase": "Failed", "startTime": "2026-12-30T12:00:09Z", "containerStatuses": [{"name": "app",
				"containerID": "containerd://4a74d766212862ef7de790e93952a35593704197c70716529e3f544aa1cec919",
				"state": {"terminated": {"exitCode": 139, "reason": "Error",
					"startedAt": "2026-12-30T12:00:21Z", "finishedAt": "2026-12-30T12:00:24Z"}}}]}}]}`,
	})
}

// loggedWithDump returns the only line of the log of a dump, after its time. It returns "" if the
// dump has no crash context.
func loggedWithDump(t *testing.T, b storage.Bucket, d *v1alpha1.CoreDump) string {
	t.Helper()
	if d.Status.Context == nil {
		return ""
	}
	line := strings.TrimSpace(string(contextarchive.Find(contextOfDump(t, b, d), contextarchive.LogFile)))
	return line[max(strings.Index(line, " "), 0):]
}

// contextOfDump returns the files in the crash context of a dump.
func contextOfDump(t *testing.T, b storage.Bucket, d *v1alpha1.CoreDump) []contextarchive.File {
	t.Helper()
	r, err := storage.NewDumps(b).OpenContext(t.Context(), d)
	must(t, err)
	defer r.Close()
	files, err := contextarchive.Decode(r)
	must(t, err)
	return files
}

// The release has marked core.7 as a copy for its pod, with an extended attribute.
func TestCopyOfReleaseStaysOnTheNode(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(released.ExtractFile(t, "69d4ad1e", "crashes.tar.gz"), "node")
	must(t, os.RemoveAll(filepath.Join(dir, ".spool")))
	marked := filepath.Join(dir, "promises-shop", "web-0", "app", "core.7")
	core, err := os.ReadFile(marked)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(filepath.Dir(marked), "core.8"), core, 0o600)) // newer, and so uploaded later

	store := "file://" + t.TempDir()
	h := startWithDefaultNames(t, nil, "--store="+store, "--settle=10ms", dir)
	h.eventually(t, "a core is uploaded", func() bool { return len(uploaded(t, store)) > 0 })
	must(t, h.terminate(t))
	for _, d := range storagetest.Dumps(t, openStore(t, store)) {
		if file := d.Spec.Capture.File; filepath.Base(file) != "core.8" {
			t.Errorf("%s is uploaded, want only core.8, which has no mark", file)
		}
	}
	if _, err := os.Stat(marked); err != nil {
		t.Errorf("the copy must stay: %v", err)
	}
}
