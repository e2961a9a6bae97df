// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// putModule stores a module with the build ID 00ff.
func (f *fixture) putModule(ns, uid string, content []byte) storage.Module {
	f.t.Helper()
	m := storage.Module{Namespace: ns, NamespaceUID: uid, BuildID: "00ff"}
	if err := storage.NewModules(f.store).Put(f.t.Context(), m, bytes.NewReader(content), int64(len(content))); err != nil {
		f.t.Fatal(err)
	}
	return m
}

func TestDownloadOfAModule(t *testing.T) {
	f := start(t)
	k := f.put("shop", "web-0", "app", 1, []byte("core"))
	content := random(3 << 20)
	f.putModule("shop", "shop-1", content)
	f.allow(reader("dev", "shop")...)
	before := f.metric(downloads("complete", "module"))
	for _, sub := range []string{"/dump", "/proxy"} {
		path := shopDumps + "/" + k.Name() + sub + "?module=00ff"
		for _, method := range []string{"GET", "HEAD"} {
			code, h, data := f.try("dev", method, path, "Range", "bytes=0-9")
			if code != 200 || h.Get("Content-Length") != strconv.Itoa(len(content)) || h.Get("Content-Type") != "application/octet-stream" ||
				method == "GET" && !bytes.Equal(data, content) {
				t.Errorf("%s %s: %d, %v, %d bytes", method, path, code, h, len(data))
			}
		}
	}
	f.eventually("the metric", func() bool { return f.metric(downloads("complete", "module")) == before+4 })
}

func TestModuleIsSentAsStoredOnlyOnRequest(t *testing.T) {
	f := start(t)
	k := f.put("shop", "web-0", "app", 1, []byte("core"))
	content := bytes.Repeat(random(1000), 3000)
	key, _ := f.putModule("shop", "shop-1", content).Keys()
	stored, err := storage.ReadObject(t.Context(), f.store, key, "", 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	path := shopDumps + "/" + k.Name() + "/proxy?module=00ff"
	want := fmt.Sprintf("application/vnd.coredump.module+zstd; size=3000000; sha256=%x", sha256.Sum256(content))
	code, h, data := f.try("admin", "GET", path, "Accept", v1alpha1.StoredModuleType+", */*")
	if code != 200 || h.Get("Content-Type") != want || h.Get("Content-Length") != strconv.Itoa(len(stored)) ||
		!bytes.Equal(data, stored) {
		t.Errorf("GET returns %d, %v and %d bytes, want the stored bytes as %s", code, h, len(data), want)
	}
	for _, accept := range []string{"application/zstd, */*", "*/*", v1alpha1.StoredModuleType + ";q=0, */*"} {
		if code, _, data := f.try("admin", "GET", path, "Accept", accept); code != 200 || !bytes.Equal(data, content) {
			t.Errorf("GET with Accept: %s returns %d and %d bytes, want the ELF file", accept, code, len(data))
		}
	}
}

// Each namespace has its own modules, because a crashed process can forge a file with any build ID.
func TestModulesBelongToTheNamespaceOfTheDump(t *testing.T) {
	t.Parallel()
	f := start(t)
	shop := f.put("shop", "web-0", "app", 1, []byte("core"))
	bank := f.put("bank", "web-0", "app", 1, []byte("core"))
	f.putModule("shop", "shop-1", []byte("module of shop"))
	module := func(ns string, k storage.Key) string {
		return api + "/namespaces/" + ns + "/coredumps/" + k.Name() + "/dump?module=00ff"
	}
	f.fails("admin", module("bank", bank), 404, "build ID 00ff", "--store-modules")
	f.putModule("bank", "bank-1", []byte("module of bank"))
	for path, want := range map[string]string{module("shop", shop): "module of shop", module("bank", bank): "module of bank"} {
		if code, _, data := f.try("admin", "GET", path); code != 200 || string(data) != want {
			t.Errorf("%s: %d %q, want %q", path, code, data, want)
		}
	}
	f.allow(reader("mallory", "bank")...)
	f.fails("mallory", module("shop", shop), 403)

	// The namespace was deleted and created again by another tenant, who also has a dump.
	f.kube.recreate(t, "shop", "shop-2")
	next := f.put("shop", "web-0", "app", 0, []byte("core"), func(d *v1alpha1.CoreDump) { d.Spec.NamespaceUID = "shop-2" })
	f.allow(reader("next", "shop")...)
	f.fails("next", module("shop", shop), 404, shop.Name())
	f.fails("next", module("shop", next), 404, "build ID 00ff")
	unknown := f.put("shop", "web-1", "app", 2, []byte("core"), func(d *v1alpha1.CoreDump) { d.Spec.NamespaceUID = "" })
	f.fails("admin", module("shop", unknown), 404, "build ID 00ff")
}

func TestInvalidRequestsForModules(t *testing.T) {
	t.Parallel()
	f := start(t)
	k := f.put("shop", "web-0", "app", 1, []byte("core"))
	one := shopDumps + "/" + k.Name() + "/dump"
	f.fails("admin", one+"?module=00ff&format=core", 400, "module", "format", "cannot be combined")
	for _, id := range []string{"", "00FF", "0", "..%2f00ff"} {
		f.fails("admin", one+"?module="+id, 400, "module", "build ID")
	}
	f.fails("admin", shopPods+"/web-0/dump?module=00ff", 400, `unknown parameter "module"`)
}

// Tenants can store modules that look damaged, so these do not cause an alert.
func TestDamagedModuleIsNotSentCompletely(t *testing.T) {
	f := start(t)
	const corrupt = "coredump_apiserver_corrupt_objects_total"
	before := f.metric(corrupt)
	k := f.put("shop", "web-0", "app", 1, []byte("core"))
	path := shopDumps + "/" + k.Name() + "/proxy?module=00ff"
	for _, size := range []int{100, 4 << 20} {
		file, _ := f.putModule("shop", "shop-1", random(size)).Keys()
		f.overwrite(file, func(b []byte) []byte { b[len(b)/2] ^= 1; return b })
		if code, _, data := f.try("admin", "GET", path); code != 0 && code != http.StatusInternalServerError {
			t.Errorf("%d bytes: %d with %d bytes", size, code, len(data))
		}
	}
	if n := f.metric(corrupt) - before; n != 0 {
		t.Errorf("the metric for damaged dumps counts %v modules", n)
	}
}
