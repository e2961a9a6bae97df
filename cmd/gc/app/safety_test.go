// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestImplausibleLimitsAreRejected(t *testing.T) {
	e := newEnvironment(t)
	e.dump("a/pod/main", day, 10)
	for _, size := range []string{"500m", "0.5", "1", "100", "500", "1e3", "1023Ki"} {
		policy := policyFile(t, fmt.Sprintf("namespaces: {a: {maxBytes: %q}}", size))
		for _, flag := range []string{"--max-bytes=" + size, "--max-bytes-per-namespace=" + size, policy} {
			e.want(e.run(flag), exitUsage, "pod")
			e.contains(e.out, fmt.Sprintf("%q: must be ", size))
		}
	}
	for _, size := range []string{"0", "1.5Gi", "1e12"} {
		e.want(e.run("--max-bytes="+size, "--max-bytes-per-namespace="+size, confirm), exitDone, "pod")
	}
}

func TestMinRetentionIsNotLongerThanMaxAge(t *testing.T) {
	e := newEnvironment(t)
	e.dump("a/pod/main", 13*time.Hour, 10)
	e.want(e.run("--max-age=12h", "--min-retention=24h"), exitDone, "pod")
	e.want(e.run("--max-age=14h", confirm), exitDone, "pod")
	e.want(e.run("--max-age=12h", confirm), exitDone)
}

func TestShortMaxAgeOfNamespaceShortensOnlyItsMinRetention(t *testing.T) {
	e := newEnvironment(t)
	e.dump("ci/old/main", 3*time.Hour, 10)
	e.dump("ci/young/main", time.Hour, 10)
	// The clock of the node with these dumps is 40 days behind.
	for name, uploaded := range map[string]time.Duration{"ci/just-uploaded/main": time.Hour, "shop/of-flags/main": 3 * time.Hour, "web/of-file/main": 3 * time.Hour} {
		k := e.dump(name, 40*day, 10)
		e.objects.SetTime(k.Record(), now.Add(-uploaded))
		e.objects.SetTime(k.Body(storage.CodecZstd), now.Add(-uploaded))
	}
	policy := policyFile(t, "namespaces: {ci: {maxAge: 2h}, web: {maxAge: 10d}}")
	e.want(e.run("--max-age=30d", "--min-retention=24h", policy), exitDone, "just-uploaded", "of-file", "of-flags", "old", "young")
	e.want(e.run("--max-age=30d", policy, confirm), exitDone, "just-uploaded", "of-file", "of-flags", "young")
	e.want(e.run("--max-age=2h", policy, confirm), exitDone, "just-uploaded", "of-file", "young")
}

func TestAgeRulesAreSkippedIfClocksDiffer(t *testing.T) {
	for name, skew := range map[string]time.Duration{"the store is ahead": 365 * day, "the store is behind": -2 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			e := newEnvironment(t)
			e.dump("a/1/main", 20*day, 10)
			e.dump("a/2/main", 10*day, 10)
			e.dump("gone/3/main", 400*day, 10)
			orphan := e.dump("a/orphan/main", 10*day, 10)
			if _, err := e.objects.Delete(t.Context(), orphan.Record()); err != nil {
				t.Fatal(err)
			}
			crash := e.crash("a", "1", 400*day)
			e.storeTime = now.Add(skew)
			e.want(e.run("--max-age=30d", "--gone-namespace-grace=7d"), exitIncomplete, "1", "2", "3")
			if _, ok := e.files()[orphan.Body(storage.CodecZstd)]; !ok {
				t.Error("the orphan was removed")
			}
			if _, ok := e.files()[crash.Record()]; !ok {
				t.Error("the crash record was removed")
			}
			e.contains(e.log, "the clocks of the store")
			e.contains(e.log, `skippedRules=["orphan","missing-body","unfinished-upload","max-age","gone-namespace","in-history","max-crash-age"]`)
			e.want(e.run("--max-age=30d", "--max-per-container=1"), exitIncomplete, "1", "2", "3")
		})
	}
}

func TestStoppedRunDeliversMetrics(t *testing.T) {
	var pushed []string
	gateway := httptest.NewTestServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		pushed = append(pushed, string(body))
	}))
	gateway.Start()
	e := newEnvironment(t)
	e.dump("a/old/main", 31*day, 10)
	e.want(e.run("--max-age=30d", "--timeout=1ns", "--push-gateway="+gateway.URL), exitStopped, "old")
	if !slices.ContainsFunc(pushed, func(s string) bool { return strings.Contains(s, "coredump_gc_last_exit_code") }) {
		t.Errorf("pushed %q", pushed)
	}
}

func TestSkippedRuleRemovesNothing(t *testing.T) {
	e := newEnvironment(t)
	e.dump("gone-1/first/main", 300*day, 10)
	e.run("--gone-namespace-grace=7d")
	e.now = now.Add(8 * day)
	e.dump("gone-2/second/main", 300*day, 10) // a newly missing namespace, which cannot be saved
	e.fault = fails(storage.ErrDenied, storagetest.OpPut)
	e.want(e.run("--gone-namespace-grace=7d"), exitIncomplete, "first", "second")
	e.contains(e.log, `skippedRules=["gone-namespace"]`)
}

// undated is a bucket that does not report when uploads began, like SeaweedFS.
type undated struct {
	storage.Bucket
	upload storage.Upload
}

func (u undated) Uploads(context.Context) iter.Seq2[storage.Upload, error] {
	return func(yield func(storage.Upload, error) bool) { yield(u.upload, nil) }
}

func (u undated) AbortUpload(_ context.Context, upload storage.Upload) error {
	return fmt.Errorf("abort upload %s, which may have just begun", upload.Key)
}

func TestUploadsWithoutStartTimeAreNotAborted(t *testing.T) {
	e := newEnvironment(t)
	k := e.dump("a/pod/main", day, 10)
	e.bucket = func(b storage.Bucket) storage.Bucket {
		return undated{b, storage.Upload{Key: k.Body(storage.CodecZstd), ID: "1"}}
	}
	e.want(e.run(), exitDone, "pod")
}
