// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const (
	apiServiceName = "v1alpha1." + coredump.GroupName
	// programLabel has the following values, both in the chart and in the manifests.
	programLabel = "app.kubernetes.io/name"
	nodeHandler  = "coredump-nodehandler"
	apiServer    = "coredump-apiserver"
	gc           = "coredump-gc"
	quickStart   = "coredump-quick-start"
)

// apiService contains the fields of an APIService that status uses. client-go lacks that type.
type apiService struct {
	Spec   struct{ Service struct{ Namespace string } }
	Status struct{ Conditions []metav1.Condition }
}

// installation contains the objects that decide the verdict. Its session has their namespace.
type installation struct {
	*cluster.Session
	now          time.Time
	apiService   *apiService // nil if it does not exist
	nodes        []*corev1.Node
	nodeEvents   []*corev1.Event
	pods         []*corev1.Pod
	daemonSets   []*appsv1.DaemonSet
	deployments  []*appsv1.Deployment
	statefulSets []*appsv1.StatefulSet
	cronJobs     []*batchv1.CronJob
	jobs         []*batchv1.Job
}

// read returns the installation. It fails if there is none, or if any list fails, because each can
// hide a problem.
func read(ctx context.Context, s *cluster.Session) (*installation, error) {
	in, err := find(ctx, s)
	if err != nil {
		return nil, err
	}
	var g errgroup.Group
	own := s.Objects(in.Namespace)
	g.Go(list(ctx, "nodes", &in.nodes, own.Nodes))
	g.Go(list(ctx, "pods", &in.pods, own.Pods))
	g.Go(list(ctx, "DaemonSets", &in.daemonSets, own.DaemonSets))
	g.Go(list(ctx, "Deployments", &in.deployments, own.Deployments))
	g.Go(list(ctx, "StatefulSets", &in.statefulSets, own.StatefulSets))
	g.Go(list(ctx, "CronJobs", &in.cronJobs, own.CronJobs))
	g.Go(list(ctx, "Jobs", &in.jobs, own.Jobs))
	g.Go(list(ctx, "Events", new([]*corev1.Event), own.Warnings)) // the session keeps them for package triage
	g.Go(list(ctx, "the Events of nodes", &in.nodeEvents, s.Objects(metav1.NamespaceDefault).Warnings))
	err = g.Wait()
	in.now = s.Now()
	return in, err
}

// list returns a function that stores the result of a request.
func list[T any](ctx context.Context, what string, into *T, request func(context.Context) (T, error)) func() error {
	return func() (err error) {
		if *into, err = request(ctx); err != nil {
			return fmt.Errorf("list %s: %w", what, err)
		}
		return nil
	}
}

// find returns an installation with only its namespace and its APIService.
func find(ctx context.Context, s *cluster.Session) (*installation, error) {
	var service *apiService
	result := getJSON(s, "/apis/apiregistration.k8s.io/v1/apiservices", apiServiceName).Do(ctx)
	body, _ := result.Raw() // the error of Raw lacks the server's message
	err := result.Error()
	if err == nil {
		err = json.Unmarshal(body, &service)
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("get the APIService: %w", err)
	}
	if service != nil && service.Spec.Service.Namespace != "" {
		return &installation{Session: s.In(service.Spec.Service.Namespace), apiService: service}, nil
	}
	all, err := s.Objects(metav1.NamespaceAll).DaemonSets(ctx)
	if err != nil {
		return nil, fmt.Errorf("list DaemonSets: %w", err)
	}
	if found := ofProgram(all, nodeHandler); len(found) > 0 {
		return &installation{Session: s.In(found[0].Namespace), apiService: service}, nil
	}
	return nil, cli.Errorf(cli.ExitOther, "coredump is not installed; check the context, or see docs/install.md")
}

func getJSON(s *cluster.Session, path ...string) *rest.Request {
	return s.Core.CoreV1().RESTClient().Get().AbsPath(path...).SetHeader("Accept", "application/json")
}

func ofProgram[T metav1.Object](all []T, program string) []T {
	return slices.DeleteFunc(slices.Clone(all), func(o T) bool { return o.GetLabels()[programLabel] != program })
}

func ownedBy[T metav1.Object](all []T, owner metav1.Object) []T {
	return slices.DeleteFunc(slices.Clone(all), func(o T) bool { return !metav1.IsControlledBy(o, owner) })
}
