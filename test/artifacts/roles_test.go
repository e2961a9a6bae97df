// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	apiserver "example.io/coredump/cmd/apiserver/app"
	gc "example.io/coredump/cmd/gc/app"
	nodehandler "example.io/coredump/cmd/nodehandler/app"
)

// checkRoles checks that each role contains only the required permissions.
func checkRoles(t *testing.T, all objects) {
	for _, role := range list[*rbacv1.ClusterRole](all) {
		if role.AggregationRule != nil {
			t.Errorf("%s is aggregated", role.Name)
		}
		for _, rule := range role.Rules {
			if slices.ContainsFunc(slices.Concat(rule.Verbs, rule.Resources, rule.APIGroups, rule.NonResourceURLs),
				func(s string) bool { return strings.Contains(s, "*") }) {
				t.Errorf("%s: wildcard in %v", role.Name, rule)
			}
		}
	}
	if roles := list[*rbacv1.Role](all); len(roles) != 0 {
		t.Errorf("roles %v", roles)
	}
	own := "coredump.example.io/"
	metadata := []string{"get", "list", "watch"}
	inView := []string{"coredump-viewer", "coredump-log-reader"}
	want := map[string]map[string][]string{
		"coredump-viewer": {
			own + "coredumps": metadata, own + "coredumpendpoints": metadata, own + "podcrashes": metadata, own + "crashgroups": metadata,
		},
		"coredump-downloader": {
			own + "coredumps": metadata, own + "coredumpendpoints": metadata, own + "podcrashes": metadata, own + "crashgroups": metadata,
			own + "coredumps/dump": {"get"}, own + "coredumps/proxy": {"get"}, own + "coredumpendpoints/dump": {"get"}, own + "coredumpendpoints/proxy": {"get"},
			own + "podcrashes/log": {"get"},
		},
		"coredump-log-reader": {own + "podcrashes/log": {"get"}},
		"coredump-presigner":  {own + "coredumps/presign": {"create"}},
		"coredump-apiserver":  {"/namespaces": {"get", "list"}, "/configmaps/extension-apiserver-authentication": metadata},
		"coredump-nodehandler": {"/pods": {"get", "list", "watch"}, "/namespaces": {"get"}, "/events": {"list"},
			"batch/jobs": {"get"}, "argoproj.io/workflows": {"get"}, "events.k8s.io/events": {"create", "patch"}},
		"coredump-gc": {"/namespaces": {"get", "list"}},
	}
	if n := len(list[*rbacv1.ClusterRole](all)); n != len(want) {
		t.Errorf("%d cluster roles, want %d", n, len(want))
	}
	for name, rights := range want {
		got := map[string][]string{}
		role := get[*rbacv1.ClusterRole](t, all, name)
		for _, rule := range role.Rules {
			for _, group := range rule.APIGroups {
				for _, resource := range rule.Resources {
					got[strings.Join(append([]string{group, resource}, rule.ResourceNames...), "/")] = rule.Verbs
				}
			}
		}
		if !equal(got, rights) {
			t.Errorf("%s: permissions %v, want %v", name, got, rights)
		}
		for label := range role.Labels {
			if strings.Contains(label, "aggregate-to-") &&
				(!slices.Contains(inView, name) || label != "rbac.authorization.k8s.io/aggregate-to-view") {
				t.Errorf("%s has the label %s", name, label)
			}
		}
	}
	for _, name := range inView {
		if get[*rbacv1.ClusterRole](t, all, name).Labels["rbac.authorization.k8s.io/aggregate-to-view"] != "true" {
			t.Errorf("%s is not part of view", name)
		}
	}
	checkBindings(t, all)
}

func TestDownloaderCanBecomePartOfAdmin(t *testing.T) {
	t.Parallel()
	all := render(t, "--set=rbac.aggregateDownloaderToAdmin=true")
	want := map[string]string{"rbac.authorization.k8s.io/aggregate-to-admin": "true"}
	if got := get[*rbacv1.ClusterRole](t, all, "coredump-downloader").Labels; !maps.Equal(got, want) {
		t.Errorf("coredump-downloader has the labels %v, want %v", got, want)
	}
}

// checkBindings checks that each program has only its own role. The API server also has the roles
// of aggregated API servers.
func checkBindings(t *testing.T, all objects) {
	got := map[string][]string{}
	bind := func(ref rbacv1.RoleRef, subjects []rbacv1.Subject) {
		for _, s := range subjects {
			if s.Kind != "ServiceAccount" || s.Namespace != namespace {
				t.Errorf("%s is bound to %v", ref.Name, s)
			}
			got[s.Name] = append(got[s.Name], ref.Kind+" "+ref.Name)
		}
		slices.Sort(got[subjects[0].Name])
	}
	for _, b := range list[*rbacv1.ClusterRoleBinding](all) {
		bind(b.RoleRef, b.Subjects)
	}
	for _, b := range list[*rbacv1.RoleBinding](all) {
		if b.Namespace != "kube-system" {
			t.Errorf("%s is in %s", b.Name, b.Namespace)
		}
		bind(b.RoleRef, b.Subjects)
	}
	want := map[string][]string{
		"coredump-apiserver": {"ClusterRole coredump-apiserver", "ClusterRole system:auth-delegator",
			"Role extension-apiserver-authentication-reader"},
		"coredump-nodehandler": {"ClusterRole coredump-nodehandler"},
		"coredump-gc":          {"ClusterRole coredump-gc"},
	}
	if !equal(got, want) {
		t.Errorf("bindings %v, want %v", got, want)
	}
	for _, p := range programs {
		get[*corev1.ServiceAccount](t, all, "coredump-"+p)
		if sa := pod(t, all, p).Spec.ServiceAccountName; sa != "coredump-"+p {
			t.Errorf("%s runs as %s", p, sa)
		}
	}
}

// checkFlags checks that the programs accept their arguments.
func checkFlags(t *testing.T, all objects) {
	t.Helper()
	code := 0
	for program, cmd := range map[string]*cobra.Command{
		"apiserver":   apiserver.NewCommand(t.Context()),
		"nodehandler": nodehandler.NewCommand(t.Context()),
		"gc":          gc.New().Command(&code),
	} {
		args := pod(t, all, program).Spec.Containers[0].Args
		cmd.InitDefaultHelpFlag()
		if err := cmd.ParseFlags(args); err != nil {
			t.Errorf("%s rejects the arguments %q: %v", program, args, err)
		}
	}
}
