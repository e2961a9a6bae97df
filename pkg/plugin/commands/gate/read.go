// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/pkg/plugin/triage"
)

// findWorkload returns the name of the workload that the argument, or else the selector, stands
// for. A workload without crashes and pods is only known to its controller.
func findWorkload(ctx context.Context, s *cluster.Session, selector string, args []string) (string, error) {
	if len(args) == 0 {
		return s.SelectWorkload(ctx, selector)
	}
	arg := args[0]
	if name, err := cluster.ParseWorkload(arg); err == nil { // release 21d51f4 exits with 4 for a name that cannot exist
		return name, nil
	}
	name, err := s.FindWorkload(ctx, arg)
	if err != nil {
		return "", err
	}
	if name == path.Base(name) { // has no kind
		if err := s.RequirePermissions(ctx, s.Namespace, cluster.VersionsPermission, cluster.ListPermission); err != nil {
			return "", err
		}
		all, err := rollout.Read(ctx, s.Core, s.Namespace)
		switch all = slices.DeleteFunc(all, func(w *rollout.Workload) bool { return path.Base(w.Name) != name }); {
		case err != nil:
			return "", fmt.Errorf("find the workload %s: %w", name, err)
		case len(all) == 1:
			return all[0].Name, nil
		}
		if unknown := unknownName(ctx, s, arg); unknown != nil {
			return "", cli.Usagef("%s", unknown) // all releases exit with 2 here
		}
	}
	return cluster.ParseWorkload(name)
}

// unknownName returns the error of the other commands if nothing has a name, and otherwise nil.
func unknownName(ctx context.Context, s *cluster.Session, name string) error {
	if t, err := s.Resolve(ctx, s.Namespace, cluster.Filter{}, name); err == nil && s.IsUnknown(ctx, t) {
		return s.UnknownNameError(t)
	}
	return nil
}

// read returns the check of a workload. It reads pods, crashes and groups in the order in which
// they learn of a crash.
func read(ctx context.Context, s *cluster.Session, workload string, needsPods bool) (*check, error) {
	s = s.ForAnswer()
	w, err := newVersion(ctx, s, workload)
	if err != nil {
		return nil, err
	}
	// The server refuses the groups of an oversized namespace quickly, but would search its crashes
	// for minutes. Otherwise, it keeps the result for the second request.
	if _, err := s.WorkloadGroups(ctx, s.Namespace, w.Name); err != nil {
		return nil, err
	}
	c := &check{workload: w, now: s.Now()}
	current := metav1.ListOptions{LabelSelector: w.RevisionLabel + "=" + w.Current.Revision}
	pods, err := s.Core.CoreV1().Pods(s.Namespace).List(ctx, current)
	switch hidden := apierrors.IsForbidden(err) || apierrors.IsNotFound(err); {
	case hidden && !needsPods: // a role can lack the permission
		fmt.Fprintf(s.App.ErrOut, "warning: checking without the status of the pods: %s\n", cli.Message(err))
	case err != nil:
		return nil, fmt.Errorf("list the pods of %s: %w", workload, err)
	default:
		c.pods = pods.Items
		if c.stuck, err = stuckPods(ctx, s, w); err != nil {
			return nil, fmt.Errorf("list the pods of %s: %w", workload, err)
		}
	}
	current.FieldSelector = fields.OneTermEqualSelector("status.workload", w.Name).String()
	records, err := s.ListCrashes(ctx, s.Namespace, current, time.Time{})
	if err != nil {
		return nil, err
	}
	for _, r := range records {
		c.crashes = append(c.crashes, *r.PodCrash)
	}
	c.groups, err = s.WorkloadGroups(ctx, s.Namespace, w.Name)
	if err == nil && len(c.crashes) > 0 {
		s.AddDumps(ctx, w)
		history, err := s.History(ctx, s.Namespace, w.Name, pointers(c.groups))
		if !cluster.LacksResource(err) && s.Failed(cluster.PartRecords, err) { // only the advice needs them
			c.unread = s.Unread()
		}
		c.history = history
	}
	if err != nil || w.Primary == nil {
		return c, err
	}
	stable, err := s.WorkloadGroups(ctx, s.Namespace, w.Primary.Name)
	c.groups = append(c.groups, stable...) // see joinBuilds
	return c, err
}

// stuckPods returns Result.StuckPods. It sends a request only if other versions can have pods.
func stuckPods(ctx context.Context, s *cluster.Session, w *rollout.Workload) ([]string, error) {
	remains := func(v crashversion.Version) bool { return v.Running && v.Revision != w.Current.Revision }
	if w.StatefulSet == nil || !slices.ContainsFunc(w.Versions, remains) {
		return nil, nil
	}
	own := labels.Set(cmp.Or(w.StatefulSet.Spec.Selector, &metav1.LabelSelector{}).MatchLabels)
	pods, err := s.Core.CoreV1().Pods(s.Namespace).List(ctx, metav1.ListOptions{LabelSelector: own.String()})
	if err != nil {
		return nil, err
	}
	return triage.Stuck(w.StatefulSet, pods.Items, s.Now()), nil
}

// newVersion returns a workload that has pods of its current version. After a promotion by
// Flagger, that is the primary.
func newVersion(ctx context.Context, s *cluster.Session, workload string) (*rollout.Workload, error) {
	all, err := rollout.Read(ctx, s.Core, s.Namespace)
	i := slices.IndexFunc(all, func(w *rollout.Workload) bool { return w.Name == workload })
	switch {
	case i < 0 && err != nil:
		return nil, fmt.Errorf("read the versions of %s: %w", workload, err)
	case i < 0:
		return nil, cli.NotFoundf("%s does not exist in namespace %s", workload, s.Namespace)
	case all[i].Current == nil && all[i].Paused:
		return nil, cli.NotFoundf("%s is paused, and its new version has not started", workload)
	case all[i].Current == nil:
		return nil, cli.NotFoundf("the rollout of %s has not started yet", workload)
	case all[i].Pods == 0 && all[i].Promoted && all[i].Primary.Pods > 0:
		return all[i].Primary, nil
	case all[i].Pods == 0:
		return nil, cli.NotFoundf("%s has no pod of the new version yet", workload)
	}
	return all[i], nil
}
