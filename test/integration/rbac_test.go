// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"net/http"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/storage/storagetest"
)

// TestRBACMatrix sends each request as users with different permissions.
func TestRBACMatrix(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "rbac")
	other := f.namespace(t, "rbac-other")
	c := core{namespace: ns, pod: "web-0", container: "app", seed: 1, size: 1 << 20}
	d := f.dump(t, c)
	second := f.dump(t, core{namespace: ns, pod: "web-1", container: "app", seed: 2, size: 1 << 20})

	role := func(name string, resource, verbs string, names ...string) {
		args := []string{"create", "role", "-n", ns, name, "--verb=" + verbs, "--resource=" + resource}
		for _, n := range names {
			args = append(args, "--resource-name="+n)
		}
		f.admin(t, args...)
		f.admin(t, "create", "rolebinding", "-n", ns, name, "--role="+name, "--user="+name)
	}
	nobody := f.user(t, "rbac-nobody", ns, "")
	viewer := f.user(t, "rbac-viewer", ns, "view") // the rules of coredump-viewer are aggregated into view
	downloader := f.user(t, "rbac-downloader", ns, "coredump-downloader")
	elsewhere := f.user(t, "rbac-elsewhere", other, "coredump-downloader")
	role("rbac-one", "coredumps.coredump.example.io/dump,coredumps.coredump.example.io/proxy", "get", d.Name)
	one := f.user(t, "rbac-one", ns, "")
	role("rbac-proxy", "coredumps.coredump.example.io/proxy,coredumpendpoints.coredump.example.io/proxy", "get")
	proxyOnly := f.user(t, "rbac-proxy", ns, "")
	admin := f.user(t, "rbac-admin", ns, "admin") // the administrator of the namespace has only the permissions of view for this API

	withoutLogs := f.user(t, "rbac-without-logs", ns, "coredump-viewer")
	editor := f.user(t, "rbac-editor", ns, "edit")
	k, exit := storagetest.Exit(ns, d.Spec.NamespaceUID, "web-2", time.Now())
	storagetest.PutExit(t, f.bucket(t), k, exit, "fatal")

	base := api + "/namespaces/" + ns
	requests := []struct {
		name, path string
	}{
		{"list coredumps", base + "/coredumps"},
		{"get coredump", base + "/coredumps/" + d.Name},
		{"dump of coredump", base + "/coredumps/" + d.Name + "/dump"},
		{"proxy of coredump", base + "/coredumps/" + d.Name + "/proxy"},
		{"dump of the other coredump", base + "/coredumps/" + second.Name + "/dump"},
		{"proxy of the other coredump", base + "/coredumps/" + second.Name + "/proxy"},
		{"list endpoints", base + "/coredumpendpoints"},
		{"get endpoint", base + "/coredumpendpoints/web-0"},
		{"dump of endpoint", base + "/coredumpendpoints/web-0/dump"},
		{"proxy of endpoint", base + "/coredumpendpoints/web-0/proxy"},
		{"list podcrashes", base + "/podcrashes"},
		{"list crashgroups", base + "/crashgroups"},
		{"list of all namespaces", api + "/coredumps"},
		{"log of podcrash", base + "/podcrashes/" + exit.Name + "/log"},
	}
	for _, user := range []struct {
		name, config string
		allowed      string // y or n for each request
	}{
		{"nobody", nobody, "nnnnnnnnnnnnnn"},
		{"viewer", viewer, "yynnnnyynnyyny"},
		{"editor", editor, "yynnnnyynnyyny"},
		{"coredump-viewer alone", withoutLogs, "yynnnnyynnyynn"},
		{"downloader", downloader, "yyyyyyyyyyyyny"},
		{"downloader elsewhere", elsewhere, "nnnnnnnnnnnnnn"},
		{"resourceNames", one, "nnyynnnnnnnnnn"},
		{"proxy without dump", proxyOnly, "nnnnnnnnnnnnnn"},
		{"admin of the namespace", admin, "yynnnnyynnyyny"},
	} {
		config, err := f.cluster.Config(user.config)
		if err != nil {
			t.Fatal(err)
		}
		client, err := rest.HTTPClientFor(config)
		if err != nil {
			t.Fatal(err)
		}
		for i, request := range requests {
			want := http.StatusForbidden
			if user.allowed[i] == 'y' {
				want = http.StatusOK
			}
			if got, body := fetch(t, client, config.Host+request.path, nil); got != want {
				t.Errorf("%s: %s: %d, want %d: %.200s", user.name, request.name, got, want, body)
			}
		}
	}
	t.Run("auth can-i reports the permission", func(t *testing.T) {
		out, _ := f.kubectl(t, downloader, "auth", "can-i", "get", "coredumps", "--subresource=dump", "-n", ns)
		contains(t, out, "yes")
		out, _ = f.kubectl(t, viewer, "auth", "can-i", "get", "coredumps", "--subresource=dump", "-n", ns)
		contains(t, out, "no")
	})
}
