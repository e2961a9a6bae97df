// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package installed finds the objects of coredump's own installation, for the commands status and
// admin. Find returns their namespace, OfProgram selects those of one program, and GCState reads
// the status of a pod of gc.
package installed

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

// ProgramLabel names the program of an object, both in the chart and in the manifests.
const ProgramLabel = "app.kubernetes.io/name"

// The values of ProgramLabel.
const (
	NodeHandler = "coredump-nodehandler"
	APIServer   = "coredump-apiserver"
	GC          = "coredump-gc"
	QuickStart  = "coredump-quick-start"
)

// GCContainer is the name of the container that runs gc. Its pod can have others.
const GCContainer = "gc"

// APIServiceName is the name of the APIService of the coredump API.
const APIServiceName = "v1alpha1." + coredump.GroupName

// APIService contains the fields of an APIService that the plugin uses. client-go lacks that type.
type APIService struct {
	Spec   struct{ Service struct{ Namespace string } }
	Status struct{ Conditions []metav1.Condition }
}

// Find returns the namespace of the installation, and its APIService. If that does not exist, it is
// nil, and the namespace is the node handler's. Find fails if coredump is not installed.
func Find(ctx context.Context, s *cluster.Session) (namespace string, service *APIService, _ error) {
	result := s.GetJSON("/apis/apiregistration.k8s.io/v1/apiservices", APIServiceName).Do(ctx)
	body, _ := result.Raw() // the error of Raw lacks the server's message
	err := result.Error()
	if err == nil {
		err = json.Unmarshal(body, &service)
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return "", nil, fmt.Errorf("get the APIService: %w", err)
	}
	if service != nil && service.Spec.Service.Namespace != "" {
		return service.Spec.Service.Namespace, service, nil
	}
	all, err := s.Objects(metav1.NamespaceAll).DaemonSets(ctx)
	if err != nil {
		return "", nil, fmt.Errorf("list DaemonSets: %w", err)
	}
	if found := OfProgram(all, NodeHandler); len(found) > 0 {
		return found[0].Namespace, service, nil
	}
	return "", nil, cli.Errorf(cli.ExitOther, "coredump is not installed; check the context, or see docs/install.md")
}

// OfProgram returns the objects with a value of ProgramLabel, in a new slice.
func OfProgram[T metav1.Object](all []T, program string) []T {
	return slices.DeleteFunc(slices.Clone(all), func(o T) bool { return o.GetLabels()[ProgramLabel] != program })
}

// GCState returns the state of GCContainer in a pod, or the zero value if it has none yet.
func GCState(pod *corev1.Pod) corev1.ContainerState {
	for _, c := range pod.Status.ContainerStatuses {
		if c.Name == GCContainer {
			return c.State
		}
	}
	return corev1.ContainerState{}
}
