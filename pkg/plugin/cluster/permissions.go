// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"fmt"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/apierror"
	"example.io/coredump/pkg/plugin/cli"
)

// permission is a Kubernetes permission that a command requires.
type permission struct {
	verb, group, resource, subresource string
	name                               string // of the object; empty for all objects
	role                               string // the ClusterRole that contains the permission
}

var (
	ListPermission     = dumpPermission("list", "", "coredump-viewer")
	getPermission      = dumpPermission("get", "", "coredump-viewer")
	DownloadPermission = dumpPermission("get", "dump", "coredump-downloader")
	// StreamPermission is also required for dumps that cannot be downloaded in ranges.
	StreamPermission = dumpPermission("get", "proxy", "coredump-downloader")
	// VersionsPermission stands for all permissions that are required to read the versions of a
	// workload.
	VersionsPermission = permission{verb: "list", group: "apps", resource: "replicasets", role: "view"}
	// PatchPodPermission is required to request a snapshot.
	PatchPodPermission = permission{verb: "patch", resource: "pods", role: "edit"}
	// PodPermissions are required to debug in a pod. No role of coredump contains them.
	PodPermissions = []permission{
		{verb: "create", resource: "pods", role: "edit"},
		{verb: "get", resource: "pods", role: "edit"},
		{verb: "delete", resource: "pods", role: "edit"},
		{verb: "create", resource: "pods", subresource: "exec", role: "edit"},
	}
	// JobPermissions are required to run a Job from a CronJob, and to follow it.
	JobPermissions = []permission{
		{verb: "create", group: "batch", resource: "jobs", role: "edit"},
		{verb: "delete", group: "batch", resource: "jobs", role: "edit"},
		{verb: "list", group: "batch", resource: "cronjobs", role: "edit"},
		{verb: "list", resource: "pods", role: "edit"},
		{verb: "get", resource: "pods", subresource: "log", role: "edit"},
	}
)

func dumpPermission(verb, subresource, role string) permission {
	return permission{verb: verb, group: coredump.GroupName, resource: "coredumps", subresource: subresource, role: role}
}

func (p permission) forName(name string) permission {
	p.name = name
	return p
}

// in returns the permission as a part of another role, unless role is empty.
func (p permission) in(role string) permission {
	p.role = cmp.Or(role, p.role)
	return p
}

// PermissionError reports a missing permission, and the command that grants it. An empty namespace
// stands for all namespaces.
func (s *Session) PermissionError(ctx context.Context, p permission, namespace string) error {
	where := "in all namespaces"
	bind := "kubectl create clusterrolebinding NAME" + s.App.ClusterFlags()
	if namespace != "" {
		where = "in namespace " + namespace
		bind = "kubectl create rolebinding NAME " + s.App.Scope(namespace)
	}
	name := "YOU"
	user, _ := s.userName(ctx)
	if user != "" {
		name = fmt.Sprintf("%q", user)
	}
	return cli.Errorf(cli.ExitForbidden, "you%s cannot %s %s%s %s.\n"+
		"An administrator can grant this permission with the ClusterRole %s:\n  %s --clusterrole=%s --user=%s",
		cli.Enclose(" (", user, ")"), p.verb, p.resource, cli.Enclose("/", p.subresource, ""), where, p.role, bind, p.role, name)
}

// RequirePermissions returns an error for the first permission that the user does not have in a
// namespace, or in all namespaces if it is empty, and for an invalid namespace. If the server
// cannot answer, the permission is assumed, and the request itself fails without it.
func (s *Session) RequirePermissions(ctx context.Context, namespace string, permissions ...permission) error {
	if namespace != "" {
		if err := validNamespace(namespace); err != nil {
			return err
		}
	}
	reviews := s.Core.AuthorizationV1().SelfSubjectAccessReviews()
	for _, p := range permissions {
		review := &authorizationv1.SelfSubjectAccessReview{}
		review.Spec.ResourceAttributes = &authorizationv1.ResourceAttributes{
			Namespace: namespace, Verb: p.verb,
			Group: p.group, Resource: p.resource, Subresource: p.subresource, Name: p.name,
		}
		review, err := reviews.Create(ctx, review, metav1.CreateOptions{})
		if err != nil || review.Status.Allowed {
			continue
		}
		if p.group == coredump.GroupName { // without the API in the cluster, most users also lack the permission
			_, err := s.Core.Discovery().ServerResourcesForGroupVersion(v1alpha1.SchemeGroupVersion.String())
			if apierror.APIMissing(err) {
				return err
			}
		}
		return s.PermissionError(ctx, p, namespace)
	}
	return nil
}
