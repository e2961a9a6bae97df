// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// notFound returns the error of a store, or of a proxy in front of it, for a missing bucket.
func notFound(op storagetest.Op, key string) error {
	return &storage.Error{Op: string(op), Key: key, Kind: storage.ErrNotFound}
}

func TestMissingBucketIs500(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.store.Before = notFound
	const absent = "web-0.app.20260101t000000z-0123456789"
	for _, path := range []string{
		"/coredumps", "/coredumps?limit=1", "/coredumps?watch=true", "/coredumps?fieldSelector=metadata.name%3D" + absent,
		"/coredumps/" + absent, "/coredumps/" + absent + "/dump",
		"/coredumpendpoints", "/coredumpendpoints?watch=true", "/coredumpendpoints/web-0", "/coredumpendpoints/web-0/dump",
	} {
		f.fails("admin", api+"/namespaces/shop"+path, http.StatusInternalServerError, "bucket")
	}
}

func TestFailedListDoesNotDeleteAnEndpoint(t *testing.T) {
	t.Parallel()
	f := start(t)
	var failing atomic.Bool
	var failed atomic.Int32
	f.store.Before = func(op storagetest.Op, key string) error {
		if failing.Load() && op == storagetest.OpList {
			failed.Add(1)
			return notFound(op, key)
		}
		return nil
	}
	first := f.put("shop", "web-0", "app", 2, []byte("core"))
	f.put("shop", "web-0", "app", 1, []byte("core"))
	w := f.watch("admin", shopPods)
	w.expects("ADDED web-0")
	failing.Store(true)
	f.remove(first)
	f.eventually("polls that fail", func() bool { return failed.Load() > 2 })
	failing.Store(false)
	w.expects("MODIFIED web-0")
}

func (f *fixture) deleteObjects(keys ...string) {
	f.t.Helper()
	if _, err := f.store.Bucket.Delete(f.t.Context(), keys...); err != nil {
		f.t.Fatal(err)
	}
}

func TestArchiveContainsOtherCoresIfOneIsMissing(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.put("shop", "web-0", "app", 1, []byte("first"))
	missing := f.put("shop", "web-0", "app", 2, []byte("second"))
	damaged := f.put("shop", "web-0", "app", 3, []byte("third"))
	path := shopPods + "/web-0/dump?format="
	// After this request, the server caches the objects.
	if files := f.tar("admin", path+"tar", storage.CodecNone); files[coreName(2)] != "second" {
		t.Fatalf("got %q", files)
	}
	f.deleteObjects(missing.Body(storage.CodecZstd))
	f.overwrite(damaged.Body(storage.CodecZstd), func(b []byte) []byte { return b[:3] })
	f.try("admin", "GET", path+"tar") // may be aborted; the server then knows that the object is missing
	f.try("admin", "GET", path+"tar")
	for format, codec := range archives {
		files := f.tar("admin", path+format, codec)
		if len(files) != 6 || files[coreName(1)] != "first" {
			t.Errorf("%s: got %q", format, files)
		}
		for minutes, k := range map[int]storage.Key{2: missing, 3: damaged} {
			message := files[coreName(minutes)+".error.txt"]
			record := files[coreName(minutes)+".json"]
			if !strings.Contains(message, k.Body(storage.CodecZstd)) || record == "" {
				t.Errorf("%s: got error %q and record %q", format, message, record)
			}
		}
	}
}

func TestMissingCoreIs500UnlessItsRecordIsAlsoMissing(t *testing.T) {
	t.Parallel()
	f := start(t, withPresign)
	k := f.put("shop", "web-0", "app", 1, []byte("core"))
	body := k.Body(storage.CodecZstd)
	f.deleteObjects(body)
	dump := shopDumps + "/" + k.Name()
	check := func(what string, data []byte) {
		t.Helper()
		var s metav1.Status
		if err := json.Unmarshal(data, &s); err != nil || s.Code != http.StatusInternalServerError ||
			!strings.Contains(s.Message, body) ||
			!apierrors.HasStatusCause(&apierrors.StatusError{ErrStatus: s}, v1alpha1.CauseCorrupt) {
			t.Errorf("%s: got %s", what, data)
		}
	}
	pod := shopPods + "/web-0"
	for _, path := range []string{dump + "/dump", dump + "/dump?format=core", pod + "/dump"} {
		_, _, data := f.try("admin", "GET", path)
		check(path, data)
	}
	_, data := f.post("admin", dump+"/presign", "{}")
	check("presign", data)

	var record []byte
	f.store.Before = func(op storagetest.Op, key string) error { // gc removes the dump during the request
		if op == storagetest.OpStat && key == body {
			record = f.content(k.Record())
			f.deleteObjects(k.Record())
		}
		return nil
	}
	f.fails("admin", dump+"/dump", http.StatusNotFound)
	if _, err := f.store.Bucket.Put(t.Context(), k.Record(), bytes.NewReader(record),
		storage.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if code, data := f.post("admin", dump+"/presign", "{}"); code != http.StatusNotFound {
		t.Errorf("presign: got %d %s, want 404", code, data)
	}
}
