// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// The routes that cloudRoles expects to be served, in groups.
var (
	recordRoutes  = []string{"list"}
	logRoutes     = []string{"list", "log"}
	podRoutes     = []string{"list", "pod/dump", "pod/proxy", "check"}
	memoryRoutes  = slices.Concat(podRoutes, []string{"log", "dump", "proxy", "context", "program"})
	earlierRoutes = slices.Concat(memoryRoutes, []string{"earlier owner"})
)

// cloudRoles contains users of a cloud, each with its ClusterRoles in the namespace shop.
var cloudRoles = []struct {
	cloudUser
	roles, served []string
}{
	{cloudUser{name: "gke-viewer", allowed: []string{"foreign"}}, nil, recordRoutes},
	{cloudUser{name: "aks-reader", allowed: []string{"foreign", "pods/log"}}, nil, logRoutes},
	{cloudUser{name: "viewer-with-view", allowed: []string{"foreign"}}, []string{"view"}, logRoutes},
	{cloudUser{name: "viewer-downloader", allowed: []string{"foreign"}}, []string{"coredump-downloader"}, memoryRoutes},
	{cloudUser{name: "viewer-presigner", allowed: []string{"foreign"}}, []string{"coredump-presigner"}, recordRoutes},
	{cloudUser{name: "viewer-pod-dumps", allowed: []string{"foreign"}}, []string{"pod-dumps"}, podRoutes},
	{cloudUser{name: "developer", allowed: []string{"foreign", "pods/log", "secrets"}}, nil, earlierRoutes},
	{cloudUser{name: "only-rbac"}, []string{"coredump-downloader", "coredump-presigner"}, append([]string{"presign"}, memoryRoutes...)},
	{cloudUser{name: "strict-downloader", strict: true}, []string{"coredump-downloader"}, memoryRoutes},
	{cloudUser{name: "strict-viewer", allowed: []string{"foreign"}, strict: true}, nil, recordRoutes},
	{cloudUser{name: "restricted-token", restricted: true}, []string{"coredump-downloader"}, memoryRoutes},
}

func TestReaderRolesOfACloudGetNoMemory(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"Node,RBAC,Webhook", "Node,Webhook,RBAC"} {
		t.Run(order, func(t *testing.T) { checkCloudRoles(t, order) })
	}
}

func checkCloudRoles(t *testing.T, order string) {
	t.Helper()
	var users cloud
	for _, u := range cloudRoles {
		users = append(users, u.cloudUser)
	}
	f := newFixture(t, cluster.Options{AuthorizationMode: order, Webhook: users.start(t)}, "--presign-ttl=1m")
	f.namespace(t, "shop")
	earlier := f.dump(t, core{namespace: "shop", pod: "old-0", container: "app", seed: 1, time: time.Now().Add(-time.Hour)})
	dump := f.dump(t, core{namespace: "shop", pod: "web-0", container: "app", seed: 2})
	f.storeModule(t, "shop", "00ff", []byte("program"))
	key, exit := storagetest.Exit("shop", f.uid(t, "shop"), "web-2", time.Now())
	storagetest.PutExit(t, f.bucket(t), key, exit, "fatal")
	f.admin(t, "create", "clusterrole", "pod-dumps", "--verb=get", "--resource=coredumpendpoints.coredump.example.io/dump")
	for _, u := range cloudRoles {
		for _, role := range u.roles {
			f.admin(t, "create", "rolebinding", "-n", "shop", u.name+"-"+role, "--clusterrole="+role, "--user="+u.name)
		}
	}

	// A request that passes the authorization gets this status.
	routes := map[string]struct {
		method, path string
		status       int
	}{
		"list":          {"GET", "coredumps", 200},
		"log":           {"GET", "podcrashes/" + exit.Name + "/log", 200},
		"pod/dump":      {"GET", "coredumpendpoints/web-0/dump", 200},
		"pod/proxy":     {"GET", "coredumpendpoints/web-0/proxy", 200},
		"check":         {"GET", "coredumpendpoints/none/dump", 404}, // from docs/security.md
		"dump":          {"GET", "coredumps/" + dump.Name + "/dump", 200},
		"proxy":         {"GET", "coredumps/" + dump.Name + "/proxy", 200},
		"context":       {"GET", "coredumps/" + dump.Name + "/dump?format=context.tar.zst", 404}, // a core file has none
		"program":       {"GET", "coredumps/" + dump.Name + "/dump?module=00ff", 200},
		"presign":       {"POST", "coredumps/" + dump.Name + "/presign", 201},
		"earlier owner": {"GET", "coredumps/" + earlier.Name + "/dump", 200},
	}
	client := f.client(t, "", "")
	for _, u := range cloudRoles {
		if u.restricted && order == "Node,Webhook,RBAC" { // in the other order, RBAC answers first
			u.served = nil
		}
		for name, route := range routes {
			url := fmt.Sprintf("%s%s/namespaces/shop/%s", f.cluster.Server, api, route.path)
			request, err := http.NewRequestWithContext(t.Context(), route.method, url, strings.NewReader("{}"))
			required.NoError(t, err)
			request.Header.Set("Authorization", "Bearer "+u.name)
			response, err := client.Do(request)
			required.NoError(t, err)
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			want := http.StatusForbidden
			if slices.Contains(u.served, name) {
				want = route.status
			} else if name == "earlier owner" && slices.Contains(u.served, "dump") {
				want = http.StatusNotFound
			}
			if response.StatusCode != want {
				t.Errorf("%s gets %d for %s, want %d: %.300q", u.name, response.StatusCode, name, want, body)
			}
		}
	}

	viewer := tokenConfig(t, f.cluster.Server, f.cluster.CA(), "gke-viewer")
	for command, name := range map[string]string{"download": dump.Name, "logs": exit.Name} {
		_, errs := f.runPlugin(t, 3, viewer, t.TempDir(), command, name, "-n", "shop")
		contains(t, errs, "coredump-downloader")
		out, _ := f.runPlugin(t, 0, viewer, t.TempDir(), "info", name, "-n", "shop")
		contains(t, out, "pod/web-")
	}
}
