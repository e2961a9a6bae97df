// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/released"
	"example.io/coredump/test/required"
)

// clusterOfRelease serves what the API server of release 18891cf0 has returned for promises-shop.
func clusterOfRelease(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.New(t, Command)
	c.Elapsed = time.Date(2026, 12, 31, 9, 30, 0, 0, time.UTC).Sub(clustertest.Now)
	c.Dumps = servedByRelease[v1alpha1.CoreDump](t, "CoreDump")
	c.Crashes = servedByRelease[v1alpha1.PodCrash](t, "PodCrash")
	c.Groups = servedByRelease[v1alpha1.CrashGroup](t, "CrashGroup")
	bucket := filepath.Join(released.ExtractFile(t, "18891cf0", "crashes.tar.gz"), "bucket")
	for _, d := range c.Dumps {
		k, err := storage.ParseName(d.Namespace, d.Name)
		required.NoError(t, err)
		c.Bodies[d.Name] = clustertest.Read(t, filepath.Join(bucket, k.Body(storage.CodecZstd)))
	}
	for _, crash := range c.Crashes {
		k, err := storage.ParseName(crash.Namespace, crash.Name)
		required.NoError(t, err)
		logs, err := filepath.Glob(filepath.Join(bucket, "_crashlogs", "*", "*", k.ID+".*.log.gz"))
		required.NoError(t, err)
		for _, file := range logs {
			r, err := gzip.NewReader(bytes.NewReader(clustertest.Read(t, file)))
			required.NoError(t, err)
			c.Logs[crash.Name] = &v1alpha1.PodCrashLog{}
			required.NoError(t, json.NewDecoder(r).Decode(c.Logs[crash.Name]))
		}
	}
	return c
}

func servedByRelease[T any](t *testing.T, kind string) (objects []T) {
	t.Helper()
	var list struct{ Items []json.RawMessage }
	required.NoError(t, json.Unmarshal(released.Read(t, "18891cf0", "crashes.json"), &list))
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
	c := clusterOfRelease(t)
	for target, want := range map[string]string{
		"job/basket": "Java heap is full: 11 of 12 MiB in Shop.ORDERS (ArrayList)",
		"job/pay":    "fatal error of Java: SIGSEGV in Unsafe_PutLong",
	} {
		c.Expect(0, []string{want}, "info", target, "-n", "promises-shop")
	}
}

func TestDownloadOfFilesThatAReleaseHasCollected(t *testing.T) {
	for _, test := range []struct{ target, file, checksum string }{
		{"job/stock", "app-tiny-20261231t085805z-1f8d983b4e.core", "61fb3a14"}, // not one of the later files
		{"mail-q4dw7.app.20261231t085804z-8dfad0bd82", "app-20261231t085804z-8dfad0bd82-trace.log.gz", "648f2949"},
	} {
		c := clusterOfRelease(t)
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
