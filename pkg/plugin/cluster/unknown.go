// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/cli"
)

// UnknownNameError reports that nothing has the name of a target from Resolve.
func (s *Session) UnknownNameError(t Target) error {
	return cli.NotFoundf("no pod, workload or stored crash is named %s in namespace %s\n"+
		"If it was deleted, its crash groups can remain: kubectl coredump list --group %s",
		cli.Line(t.argument), s.Namespace, s.App.Scope(s.Namespace))
}

// OrUnknownName returns UnknownNameError if that is the reason for err, and otherwise err.
func (s *Session) OrUnknownName(ctx context.Context, t Target, err error) error {
	if err != nil && cli.ExitCode(ctx, err) == cli.ExitNotFound && s.IsUnknown(ctx, t) {
		return s.UnknownNameError(t)
	}
	return err
}

// IsUnknown reports whether no pod, workload or stored crash has the name of a target from Resolve.
// It returns false if a request fails.
func (s *Session) IsUnknown(ctx context.Context, t Target) bool {
	ctx, cancel := context.WithTimeout(ctx, explainTimeout)
	defer cancel()
	once := s.ForAnswer()
	if !once.LacksObject(ctx, t) || once.Unread() != "" {
		return false
	}
	t.Filter = Filter{Latest: 1}
	_, err := s.WithoutStacks().latestCrashes(ctx, t)
	return errors.Is(err, errNoCrashes)
}

// listedKinds are the kinds of workloads that LacksObject finds even if they have no pod.
var listedKinds = []string{"deployment", "statefulset", "daemonset", "job", "cronjob"}

// LacksObject reports whether only a name selects a target from Resolve, and no pod or workload
// with that name is found. The session must be from ForAnswer, and notes the requests that fail.
func (s *Session) LacksObject(ctx context.Context, t Target) bool {
	kind, _, _ := strings.Cut(t.Name(), "/")
	listed := t.Pod != "" || slices.Contains(listedKinds, kind)
	if !listed || t.argument == "" || t.Container+t.UID+t.Labels != "" || len(s.namedPods(ctx, t.argument)) > 0 {
		return false
	}
	l := s.Objects(s.Namespace)
	return !Names(t.argument, slices.Concat(
		namesOf(ctx, s, "pod", l.Pods), namesOf(ctx, s, "Deployment", l.Deployments),
		namesOf(ctx, s, "StatefulSet", l.StatefulSets), namesOf(ctx, s, "DaemonSet", l.DaemonSets),
		namesOf(ctx, s, "Job", l.Jobs), namesOf(ctx, s, "CronJob", l.CronJobs),
	)...)
}

// namesOf returns the objects of a kind in the form deployment/pay.
func namesOf[T metav1.Object](ctx context.Context, s *Session, kind string, list func(context.Context) ([]T, error)) (names []string) {
	all, err := list(ctx)
	s.Failed(kind+"s", err)
	for _, o := range all {
		names = append(names, strings.ToLower(kind)+"/"+o.GetName())
	}
	return names
}
