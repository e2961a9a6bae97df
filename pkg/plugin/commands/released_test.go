// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// releaseTimes contains a time shortly after the crashes in crashes.json of each release.
var releaseTimes = map[string]time.Time{
	"18891cf0": time.Date(2026, 12, 31, 9, 30, 0, 0, time.UTC),
	"a16488f1": time.Date(2027, 1, 1, 4, 20, 0, 0, time.UTC),
	"acaf7be7": time.Date(2027, 1, 2, 7, 45, 0, 0, time.UTC),
	"a62ab79d": time.Date(2027, 1, 4, 1, 40, 0, 0, time.UTC),
}

// clusterOfRelease serves what the API server of a release has returned, and its stored files.
func clusterOfRelease(t *testing.T, release string) *clustertest.Cluster {
	t.Helper()
	c := clustertest.New(t, Command)
	c.Elapsed = releaseTimes[release].Sub(clustertest.Now)
	c.Dumps = servedByRelease[v1alpha1.CoreDump](t, release, "CoreDump")
	c.Crashes = servedByRelease[v1alpha1.PodCrash](t, release, "PodCrash")
	c.Groups = servedByRelease[v1alpha1.CrashGroup](t, release, "CrashGroup")
	bucket := filepath.Join(released.ExtractFile(t, release, "crashes.tar.gz"), "bucket")
	for _, d := range c.Dumps {
		k, err := storage.ParseName(d.Namespace, d.Name)
		required.NoError(t, err)
		c.Bodies[d.Name] = clustertest.Read(t, filepath.Join(bucket, k.Body(storage.CodecZstd)))
		if d.Status.Context != nil { // a core, which a debugger can open
			c.Cores[d.Name] = decompress(t, c.Bodies[d.Name])
			c.Contexts[d.Name] = clustertest.Read(t, filepath.Join(bucket, k.Context()))
		}
	}
	modules, err := filepath.Glob(filepath.Join(bucket, "_modules", "*", "*", "*.zst"))
	required.NoError(t, err)
	c.Modules = map[string][]byte{}
	for _, file := range modules {
		c.Modules[strings.TrimSuffix(filepath.Base(file), ".zst")] = decompress(t, clustertest.Read(t, file))
	}
	for _, crash := range c.Crashes {
		k, err := storage.ParseName(crash.Namespace, crash.Name)
		required.NoError(t, err)
		logs, err := filepath.Glob(filepath.Join(bucket, "_crashlogs", "*", "*", k.ID+".*.log.gz"))
		required.NoError(t, err)
		for _, file := range logs {
			r, err := gzip.NewReader(bytes.NewReader(clustertest.Read(t, file)))
			required.NoError(t, err)
			log := &v1alpha1.PodCrashLog{}
			required.NoError(t, json.NewDecoder(r).Decode(log))
			// The file is padded with empty lines, which the API server omits.
			log.Lines = slices.DeleteFunc(log.Lines, func(line string) bool { return line == "" })
			c.Logs[crash.Name] = log
		}
	}
	return c
}

func decompress(t *testing.T, data []byte) []byte {
	t.Helper()
	z, err := zstd.NewReader(nil)
	required.NoError(t, err)
	defer z.Close()
	content, err := z.DecodeAll(data, nil)
	required.NoError(t, err)
	return content
}

func servedByRelease[T any](t *testing.T, release, kind string) (objects []T) {
	t.Helper()
	var list struct{ Items []json.RawMessage }
	required.NoError(t, json.Unmarshal(released.Read(t, release, "crashes.json"), &list))
	for _, item := range list.Items {
		var meta metav1.TypeMeta
		required.NoError(t, json.Unmarshal(item, &meta))
		if meta.Kind == kind {
			var object T
			required.NoError(t, json.Unmarshal(item, &object))
			objects = append(objects, object)
		}
	}
	return objects
}

func TestInfoExplainsJavaCrashesOfRelease(t *testing.T) {
	c := clusterOfRelease(t, "18891cf0")
	for target, want := range map[string]string{
		"job/basket": "Java heap is full: 11 of 12 MiB in Shop.ORDERS (ArrayList)",
		"job/pay":    "fatal error of Java: SIGSEGV in Unsafe_PutLong",
	} {
		c.Expect(0, []string{want}, "info", target, "-n", "promises-shop")
	}
}

func TestInfoExplainsCircumstancesThatAReleaseHasStored(t *testing.T) {
	c := clusterOfRelease(t, "a16488f1")
	for pod, want := range map[string][]string{
		"checkout": {"in crash_here"},
		"vector":   {"in add_vectors", "AVX-512"},
		"drain":    {"while its pod was being stopped"},
		"basket":   {"14 of 16 MiB in Shop.AUDIT.entries (LinkedList, mostly Order)"},
		"orders":   {"java.lang.OutOfMemoryError", "For a heap dump, run java with"},
		"db":       {"exit code 2", "after SIGSEGV"},
		"mail":     {"gc.log.0"},
	} {
		c.Expect(0, want, "info", pod)
	}
}

func TestInfoExplainsRunsWithTwoFailuresThatAReleaseHasStored(t *testing.T) {
	c := clusterOfRelease(t, "acaf7be7")
	for name, want := range map[string][]string{
		"checkout.app.20270102t074213z-bcc3737a30": {"in crash_here"},
		"health.app.20270102t074215z-59efbeb2c0":   {"in other_bug", "exit code 1: connection refused"},
		"health.app.20270102t074218z-f5ddf9e713": {
			"exit code 1: connection refused", "dial tcp 10.0.0.7:5432", "A probe, hook or exec also crashed", "in other_bug",
		},
		"orders.app.20270102t074219z-922aa6f76d": {"in crash_here", "exit code 1: missing setting"},
		"orders.app.20270102t074224z-594d735340": {
			"exit code 1: missing setting", "DATABASE_URL is not set", "A child process also crashed", "in crash_here",
		},
		"agent.app.20270102t074225z-43ec857194": {"liveness probe failed, then Go panic: close of a closed channel"},
		"disk.app.20270102t074225z-cfe250a464":  {"exit code 1 after SIGSEGV", "Caught signal (Segmentation fault)"},
		"batch.app.20270102t074237z-4ab294865a": {"exit code 1", "the batch has failed"},
	} {
		c.Expect(0, want, "info", name)
	}
}

func TestInfoExplainsProbesAndPodMemoryThatAReleaseHasStored(t *testing.T) {
	c := clusterOfRelease(t, "a62ab79d")
	for pod, want := range map[string][]string{
		"checkout": {"in crash_here"},
		"db":       {"in crash_here", "(logged after the crash)", "select total from orders"},
		"billing":  {"KeyError in serve", "then liveness probe failed", "KeyError: 'price'"},
		"agent":    {"liveness probe failed, then Go panic: close of a closed channel"},
		"hang": {
			"0:14  log: ERROR cannot reach redis", "0:26  kubelet: Liveness probe failed", "0:28  exit code 137",
		},
		"slow":  {"Startup probe failed"},
		"cache": {"container shipper grew to 110 of 256 MiB", "78 MiB in the last 31 seconds"},
	} {
		c.Expect(0, want, "info", pod)
	}
}

// The log of db reports the crash only after the line "(logged after the crash)".
func TestLinesThatAReleaseHasStoredAfterACrashAreNotLastWords(t *testing.T) {
	c := clusterOfRelease(t, "a62ab79d")
	for pod, want := range map[string][]string{"checkout": {"fatal: request 17 failed"}, "db": nil} {
		c.Expect(0, nil, "info", pod, "--facts")
		var got struct{ Facts struct{ LastWords []string } }
		required.NoError(t, json.Unmarshal(c.Out.Bytes(), &got))
		if !slices.Equal(got.Facts.LastWords, want) {
			t.Errorf("info %s --facts has the last words %q, want %q", pod, got.Facts.LastWords, want)
		}
	}
}

// The program has neither a build ID nor unwind tables, so gdb needs digests.json and the hints.
func TestDebugOpensACoreOfReleaseWithoutFlags(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		t.Skip("the core is from amd64")
	}
	required.Programs(t, "gdb")
	t.Setenv("DEBUGINFOD_URLS", "")
	c := clusterOfRelease(t, "a16488f1")
	c.Exec = cli.New().Exec
	code := c.Run("debug", "drain", "--", "-batch", "-ex", "bt")
	for _, function := range []string{"other_bug", "handle_request", "serve", "_start"} {
		if code != 0 || !strings.Contains(c.Out.String(), " in "+function+" (") {
			t.Errorf("debug exits with %d, want 0 and a frame of %s:\n%s%s", code, function, &c.Out, &c.Err)
		}
	}
}

func TestDownloadOfFilesThatAReleaseHasCollected(t *testing.T) {
	for _, test := range []struct{ target, file, checksum string }{
		{"job/stock", "app-tiny-20261231t085805z-1f8d983b4e.core", "61fb3a14"}, // not one of the later files
		{"mail-q4dw7.app.20261231t085804z-8dfad0bd82", "app-20261231t085804z-8dfad0bd82-trace.log.gz", "648f2949"},
	} {
		c := clusterOfRelease(t, "18891cf0")
		c.Expect(0, nil, "download", test.target, "-n", "promises-shop", "-o", c.Dir)
		if !slices.Equal(c.Files(), []string{test.file}) {
			t.Fatalf("download %s writes %q, want %s", test.target, c.Files(), test.file)
		}
		sum := fmt.Sprintf("%x", sha256.Sum256(clustertest.Read(t, filepath.Join(c.Dir, test.file))))
		if !strings.HasPrefix(sum, test.checksum) {
			t.Errorf("%s has the checksum %s, want one that begins with %s", test.file, sum, test.checksum)
		}
	}
}
