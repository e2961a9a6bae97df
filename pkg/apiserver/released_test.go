// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/file"
	"example.io/coredump/pkg/util/debugid"
	"example.io/coredump/test/released"
)

// TestDumpsOfReleasesAreServedUnchanged compares the dumps of released versions with what their own
// API server returned, and downloads them in all formats.
func TestDumpsOfReleasesAreServedUnchanged(t *testing.T) {
	t.Parallel()
	for _, release := range released.Releases(t) {
		t.Run(release, func(t *testing.T) {
			// Package drivers would link the clients of all stores, which takes seconds.
			bucket, err := file.Open(filepath.Join(released.Extract(t, release), "bucket"), file.Options{})
			if err != nil {
				t.Fatal(err)
			}
			f := start(t, func(c *Config) { c.Bucket = bucket })
			var want struct{ Items []map[string]any }
			if err := json.Unmarshal(released.Read(t, release, "coredumps.json"), &want); err != nil {
				t.Fatal(err)
			}
			if names := f.names("admin", api+"/coredumps"); len(names) != len(want.Items) {
				t.Errorf("%d dumps, want %d: %q", len(names), len(want.Items), names)
			}
			crashes := f.crashes("admin", api+"/podcrashes?fieldSelector=status.core.state=Stored")
			if len(crashes) != len(want.Items) {
				t.Errorf("%d crashes have a core, want %d: %q", len(crashes), len(want.Items), crashes)
			}
			for _, item := range want.Items {
				metadata := item["metadata"].(map[string]any)
				path := fmt.Sprintf("%s/namespaces/%s/coredumps/%s", api, metadata["namespace"], metadata["name"])
				var got map[string]any
				f.get("admin", path, &got)
				for _, change := range released.Changes("", item, got) {
					t.Errorf("%s differs from the release: %s", path, change)
				}
				f.downloadAll(path)
			}
		})
	}
}

// TestCrashesAndGroupsOfReleasesAreServedUnchanged reads a bucket with deleted dumps, repeats, a
// snapshot, and groups that are only in the history or not yet in it.
func TestCrashesAndGroupsOfReleasesAreServedUnchanged(t *testing.T) {
	t.Parallel()
	t.Run("21d51f4", func(t *testing.T) {
		checkCrashesOfRelease(t, "21d51f4", time.Date(2026, 12, 27, 0, 0, 0, 0, time.UTC))
	})
	t.Run("5eb836a2", func(t *testing.T) { // also has exits, an echo, a Job with generateName and a journal
		checkCrashesOfRelease(t, "5eb836a2", time.Date(2026, 12, 27, 13, 10, 0, 0, time.UTC))
	})
	t.Run("6252763b", func(t *testing.T) { // also has logs, and groups that gc has thinned out
		f := checkCrashesOfRelease(t, "6252763b", time.Date(2026, 12, 29, 4, 30, 0, 0, time.UTC))
		f.checkLogs("promises-shop", map[string]string{
			"f4d214f16a": "DATABASE_URL is not set",
			"7837b34c5c": "DATABASE_URL is not set",
			"836668eb31": "error: dial tcp 10.0.0.7:5432: connect: connection refused",
			"55f1aae7a1": "stat /srv/app/missing: no such file or directory",
			"891049ad22": "Liveness probe failed: index is stale",
			"2e7f9b9309": "KeyError: 'price'",
			"a7a3ac239e": "error: mkdir /data: permission denied",
		})
	})
	t.Run("c900035f", func(t *testing.T) { // also has more endings, new errors, and a removed crash
		f := checkCrashesOfRelease(t, "c900035f", time.Date(2026, 12, 30, 0, 30, 0, 0, time.UTC))
		f.checkLogs("shop7", map[string]string{
			"a057c8769c": "fatal: unknown currency",
			"0f1ff2feb1": "fatal: unknown currency",
			"a44e68136d": "fatal: unknown currency",
			"08a27ee0ef": "fatal: ledger is locked",
			"6394a8c453": `exited with 1: cache is cold , message: "cache is cold\n"`,
			"ce405985b9": `exited with 1: cache is cold , message: "cache is cold\n"`,
			"63b44ade73": `exited with 1: cache is cold , message: "cache is cold\n"`,
			"2b9b4aee0b": "Liveness probe failed: index is stale",
			"3e37efd9d6": "Liveness probe failed: index is stale",
			"a2f0d7f7c7": "Liveness probe failed: index is stale",
			"470a9fa91c": "fatal: request 17 failed",
			"73aea994ef": `Usage of EmptyDir volume "d" exceeds the limit "1Mi".`,
			"2f377a598d": "Job was active longer than specified deadline",
			"29294296ac": "termination message: 3 tests failed",
			"dda3478229": "/bin/sh: migrate: not found",
			"d9e24f7547": "SyntaxError: Unexpected token '='",
			"4161837cc9": "KeyError: 'price'",
			"5cc1ab02c4": "error: mkdir /data: permission denied",
		})
	})
	t.Run("69d4ad1e", func(t *testing.T) { // also has heap dumps, and core files that are joined with exits
		f := checkCrashesOfRelease(t, "69d4ad1e", time.Date(2026, 12, 30, 12, 5, 0, 0, time.UTC))
		f.checkLogs("promises-shop", map[string]string{
			"9913740f9a": "Terminating due to java.lang.OutOfMemoryError: Java heap space",
			"133a226008": "ConnectionResetError: the proxy is gone",
			"783be69ded": "fatal: request 17 failed",
			"4396c4a390": "",
		})
		const dumps = api + "/namespaces/promises-shop/coredumps/"
		_, header, _ := f.try("admin", "GET", dumps+"orders-ccchz.app.20261230t114714z-047a76c2b8/dump?format=core")
		if name := header.Get("Content-Disposition"); !strings.Contains(name, `"java_pid1.hprof"`) {
			t.Errorf("the heap dump is downloaded as %q, want java_pid1.hprof", name)
		}
		files := f.tar("admin", dumps+"resize.app.20261230t115351z-194dad2761/dump?format=tar", storage.CodecNone)
		const logged = "fatal: request 17 failed\n"
		if !slices.ContainsFunc(slices.Collect(maps.Values(files)), func(s string) bool { return strings.HasSuffix(s, logged) }) {
			t.Errorf("the joined core has the files %q, want a log with %q", slices.Collect(maps.Keys(files)), logged)
		}
	})
	t.Run("18891cf0", func(t *testing.T) { // also has collected files, holders of a heap, and a fatal error of Java
		f := checkCrashesOfRelease(t, "18891cf0", time.Date(2026, 12, 31, 9, 30, 0, 0, time.UTC))
		f.checkLogs("promises-shop", map[string]string{
			"a2f5c5415c": "Terminating due to java.lang.OutOfMemoryError: Java heap space",
			"d2f9e9487b": "#  SIGSEGV (0xb) at pc=0x00007f4f9d4d2f94, pid=1, tid=7",
			"bbb5ff6254": "fatal: the queue is locked",
			"f3645d5fa4": "",
			"1fda63778b": "fatal: request 17 failed",
			"4631c1e77e": "fatal: request 17 failed",
		})
	})
	t.Run("a16488f1", func(t *testing.T) { // also has limits of Java heaps, and a program without a build ID
		f := checkCrashesOfRelease(t, "a16488f1", time.Date(2027, 1, 1, 4, 20, 0, 0, time.UTC))
		f.checkLogs("shop", map[string]string{
			"701a8e2347": "Terminating due to java.lang.OutOfMemoryError: Java heap space",
			"bb9b9c099f": "Terminating due to java.lang.OutOfMemoryError: Java heap space",
			"1573afcf2d": "mysqld got signal 11 ;",
		})
		f.checkProgramWithoutBuildID("drain.app.20270101t041357z-98e7fe76e0")
	})
	t.Run("acaf7be7", func(t *testing.T) { // also has runs with two failures, proc/auxv and _node/write-test
		f := checkCrashesOfRelease(t, "acaf7be7", time.Date(2027, 1, 2, 7, 45, 0, 0, time.UTC))
		f.checkLogs("shop", map[string]string{
			"f5ddf9e713": "dial tcp 10.0.0.7:5432: connect: connection refused",
			"594d735340": "DATABASE_URL is not set",
			"43ec857194": "panic: close of closed channel",
			"cfe250a464": "*** Caught signal (Segmentation fault) **",
			"4ab294865a": "the batch has failed",
		})
		for name, auxv := range map[string]string{
			"checkout.app.20270102t074213z-bcc3737a30": "b6af1e83",
			"health.app.20270102t074215z-59efbeb2c0":   "97050efb",
			"orders.app.20270102t074219z-922aa6f76d":   "b938a41b",
		} {
			f.checkProgramWithoutBuildID(name)
			files := f.downloadContext(name)
			if sum := fmt.Sprintf("%.4x", sha256.Sum256([]byte(files["proc/auxv"]))); len(files) != 13 || sum != auxv {
				t.Errorf("the crash context of %s has %d files and the checksum %s for proc/auxv, want 13 and %s",
					name, len(files), sum, auxv)
			}
		}
	})
	t.Run("61fdffa7", func(t *testing.T) { // also has direct uploads, two of them with only their early record
		checkCrashesOfRelease(t, "61fdffa7", time.Date(2027, 1, 5, 14, 10, 0, 0, time.UTC))
	})
	t.Run("61837dab", func(t *testing.T) { // also has the fifth rule, the reason ulimit, and texts that are not UTF-8
		f := checkCrashesOfRelease(t, "61837dab", time.Date(2027, 1, 8, 10, 50, 0, 0, time.UTC))
		f.checkLogs("shop", map[string]string{
			"7d409c6095": "caf\ufffd \ufffd\ufffd \ufffd\ufffd\ufffd \ufffd\ufffd <a href=\"x\">&amp; \\u0041 \u2028\u2029 \U0001f4a5 " +
				"\x7f 18446744073709551616 1e400",
		})
		files := f.downloadContext("odd.app.20270108t104851z-ee8a5a5b93")
		if log := files["log.txt"]; !strings.Contains(log, "caf\xe9") {
			t.Errorf("the log in the crash context is %q, want its invalid bytes unchanged", log)
		}
	})
	t.Run("1d4bd995", func(t *testing.T) { // also has deleted and recreated namespaces, and debug files
		f := checkCrashesOfRelease(t, "1d4bd995", time.Date(2027, 1, 9, 22, 20, 0, 0, time.UTC))
		f.checkLogs("shop", map[string]string{"9aae2b21c8": "", "453fe8cc83": "KeyError: 'price'"})
		f.checkRestoredShop()
	})
	t.Run("a62ab79d", func(t *testing.T) { // also has probe, traceSeconds, podMemory, and lines after a crash
		f := checkCrashesOfRelease(t, "a62ab79d", time.Date(2027, 1, 4, 1, 40, 0, 0, time.UTC))
		f.checkLogs("shop", map[string]string{
			"2b678e49f1": "KeyError: 'price'",
			"71a3869dd3": "panic: close of closed channel",
			"83a1f04735": "Liveness probe failed: HTTP probe failed with statuscode: 500",
			"60f5d8263d": "Startup probe failed: HTTP probe failed with statuscode: 500",
			"740d6a13f4": "",
		})
		for name, want := range map[string]struct {
			linesAfterCrash int
			end             string
		}{
			"checkout.app.20270104t013812z-8940d30bd6": {0, "fatal: request 17 failed\n"},
			"db.app.20270104t013817z-c4553ea250":       {2, "select total from orders\n"},
		} {
			f.checkProgramWithoutBuildID(name)
			files := f.downloadContext(name)
			log := files["log.txt"]
			_, later, _ := strings.Cut(log, "\n(logged after the crash)\n")
			if len(files) != 13 || strings.Count(later, "\n") != want.linesAfterCrash || !strings.HasSuffix(log, want.end) {
				t.Errorf("the crash context of %s has %d files and the log %q, want 13 and %+v", name, len(files), log, want)
			}
		}
	})
}

// checkRestoredShop checks what tenants read in the bucket of release 1d4bd995. The namespaces shop
// and office were created again, but only shop was restored.
func (f *fixture) checkRestoredShop() {
	f.t.Helper()
	f.allow(slices.Concat(reader("tenant", "shop"), reader("tenant", "office"))...)
	const office = api + "/namespaces/office/coredumps"
	if got, want := f.names("tenant", shopDumps), f.names("admin", shopDumps); len(got) != 7 || !slices.Equal(got, want) {
		f.t.Errorf("the tenant of shop lists %q, want all 7 dumps: %q", got, want)
	}
	f.get("tenant", office+"/print.app.20270109t221359z-803a18a7f9", &v1alpha1.CoreDump{})
	f.fails("tenant", office+"/mail.app.20270109t221208z-dbbcaf304f", 404)
	for path, want := range map[string]string{
		"server.app.20270109t221149z-b75b7a5c65/dump?module=" + debugid.File("17c6d7d05422185784d28067e01a6b4555c78d85"):   "e63bfdc2",
		"split.app.20270109t221159z-dd546b3472/dump?module=" + debugid.Package("3f15757811d52bcfeb795af20911a8fd58d517f1"): "202a2315",
	} {
		code, _, file := f.try("tenant", "GET", shopDumps+"/"+path)
		if sum := fmt.Sprintf("%.4x", sha256.Sum256(file)); sum != want {
			f.t.Errorf("the debug file %s has the status %d and the checksum %s, want %s", path, code, sum, want)
		}
	}
}

// downloadContext returns the crash context of a core in the namespace shop, by file name.
func (f *fixture) downloadContext(dump string) map[string]string {
	f.t.Helper()
	files := map[string]string{}
	for path, content := range f.tar("admin", shopDumps+"/"+dump+"/dump?format=tar", storage.CodecNone) {
		if _, file, _ := strings.Cut(path, "context/"); file != "" && !strings.HasSuffix(file, "/") {
			files[file] = content
		}
	}
	return files
}

// checkProgramWithoutBuildID downloads the program of a core in the namespace shop by its checksum.
func (f *fixture) checkProgramWithoutBuildID(dump string) {
	f.t.Helper()
	const digest = "be6b6d772aedae2845561378535ceda3ccac5c9c19ea7c186d028f08ed17b274"
	code, _, program := f.try("admin", "GET", shopDumps+"/"+dump+"/dump?module="+digest)
	if sum := sha256.Sum256(program); hex.EncodeToString(sum[:]) != digest {
		f.t.Errorf("the program of %s has the status %d and the checksum %x, want %s", dump, code, sum, digest)
	}
}

// checkLogs compares all stored logs with the ends of their first lines, by the end of the ID.
// The end "" also matches a log that has only a text.
func (f *fixture) checkLogs(namespace string, want map[string]string) {
	f.t.Helper()
	path := api + "/namespaces/" + namespace + "/podcrashes"
	var crashes v1alpha1.PodCrashList
	f.get("admin", path, &crashes)
	stored := slices.DeleteFunc(crashes.Items, func(c v1alpha1.PodCrash) bool { return c.Status.Log != v1alpha1.LogStored })
	if len(stored) != len(want) {
		f.t.Errorf("%d crashes have a stored log, want %d", len(stored), len(want))
	}
	for _, c := range stored {
		var log v1alpha1.PodCrashLog
		f.get("admin", path+"/"+c.Name+"/log", &log)
		line, known := want[c.Name[strings.LastIndex(c.Name, "-")+1:]]
		first, _, _ := strings.Cut(strings.Join(log.Lines, "\n"), "\n")
		if !known || log.Text == "" || !strings.HasSuffix(first, line) {
			f.t.Errorf("the log of %s is %+v, want a text and the line %q", c.Name, log, line)
		}
	}
}

// checkCrashesOfRelease compares crashes.json with what the server returns at a time. Each
// namespace has the UID of its last dump.
func checkCrashesOfRelease(t *testing.T, release string, at time.Time) *fixture {
	t.Helper()
	var dumps struct {
		Items []struct {
			Kind     string
			Metadata struct{ Namespace string }
			Spec     struct{ NamespaceUID, ClusterUID string }
		}
	}
	if err := json.Unmarshal(released.Read(t, release, "crashes.json"), &dumps); err != nil {
		t.Fatal(err)
	}
	uids := map[string]string{"kube-system": dumps.Items[0].Spec.ClusterUID}
	for _, d := range dumps.Items {
		if d.Kind == "CoreDump" {
			uids[d.Metadata.Namespace] = d.Spec.NamespaceUID
		}
	}
	var namespaces []*corev1.Namespace
	for name, uid := range uids {
		namespaces = append(namespaces, namespace(name, uid))
	}
	bucket, err := file.Open(filepath.Join(released.ExtractFile(t, release, "crashes.tar.gz"), "bucket"), file.Options{})
	if err != nil {
		t.Fatal(err)
	}
	f := start(t, func(c *Config) {
		c.Bucket = bucket
		c.Now = func() time.Time { return at }
		c.Namespaces = newNamespaces(t, namespaces...).Namespaces()
	})
	type list struct{ Items []map[string]any }
	var all list
	if err := json.Unmarshal(released.Read(t, release, "crashes.json"), &all); err != nil {
		t.Fatal(err)
	}
	for kind, resource := range map[string]string{"CoreDump": "coredumps", "PodCrash": "podcrashes", "CrashGroup": "crashgroups"} {
		want := slices.DeleteFunc(slices.Clone(all.Items), func(item map[string]any) bool { return item["kind"] != kind })
		var listed list
		if f.get("admin", api+"/"+resource, &listed); len(listed.Items) != len(want) {
			t.Errorf("the server lists %d %s, want %d", len(listed.Items), resource, len(want))
		}
		for _, item := range want {
			metadata := item["metadata"].(map[string]any)
			path := fmt.Sprintf("%s/namespaces/%s/%s/%s", api, metadata["namespace"], resource, metadata["name"])
			var got map[string]any
			f.get("admin", path, &got)
			for _, change := range released.Changes("", item, got) {
				t.Errorf("%s differs from the release: %s", path, change)
			}
			if kind == "CoreDump" {
				f.downloadAll(path)
			}
		}
	}
	return f
}

// downloadAll downloads a dump in all formats, and verifies its checksum.
func (f *fixture) downloadAll(path string) {
	f.t.Helper()
	var d v1alpha1.CoreDump
	f.get("admin", path, &d)
	check := func(format, core string) {
		if sum := sha256.Sum256([]byte(core)); hex.EncodeToString(sum[:]) != d.Status.SHA256 {
			f.t.Errorf("%s/dump?format=%s: wrong checksum of %d bytes", path, format, len(core))
		}
	}
	_, _, core := f.try("admin", "GET", path+"/dump?format=core")
	check("core", string(core))
	for format, codec := range archives {
		files := f.tar("admin", path+"/dump?format="+format, codec)
		maps.DeleteFunc(files, func(name, _ string) bool {
			return strings.HasSuffix(name, ".json") || strings.HasSuffix(name, "/") || strings.Contains(name, "context/")
		})
		if len(files) != 1 {
			f.t.Errorf("%s/dump?format=%s has the dumps %q, want one", path, format, slices.Collect(maps.Keys(files)))
		}
		for _, content := range files {
			check(format, content)
		}
	}
}

// TestAPIOfReleasesRemains compares the routes and the fields in the OpenAPI document.
func TestAPIOfReleasesRemains(t *testing.T) {
	t.Parallel()
	f := start(t, withPresign, withOpenAPI)
	var document struct {
		Paths      map[string]map[string]any
		Components struct {
			Schemas map[string]struct {
				Properties map[string]struct {
					Type, Format string
					AllOf        []map[string]string
				}
				Required []string
			}
		}
	}
	f.get("admin", "/openapi/v3"+api, &document)
	var lines []string
	for path, methods := range document.Paths {
		for method := range methods {
			if method != "parameters" {
				lines = append(lines, fmt.Sprintf("route %s %s", strings.ToUpper(method), path))
			}
		}
	}
	for name, schema := range document.Components.Schemas {
		kind, ok := strings.CutPrefix(name, "io.example.coredump.v1alpha1.")
		if !ok {
			continue
		}
		for field, p := range schema.Properties {
			line := []string{"field", kind + "." + field, p.Type, p.Format}
			for _, reference := range p.AllOf {
				line[2] = reference["$ref"][strings.LastIndex(reference["$ref"], ".")+1:]
			}
			if slices.Contains(schema.Required, field) {
				line = append(line, "required")
			}
			lines = append(lines, strings.TrimSpace(strings.Join(line, " ")))
		}
	}
	released.CheckList(t, "api.txt", lines)
}
