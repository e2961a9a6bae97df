// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// admin runs kubectl as cluster administrator. Errors fail the test.
func (f *fixture) admin(t *testing.T, args ...string) string {
	t.Helper()
	return f.kubectl(t, f.cluster.Admin, args...)
}

// kubectl runs kubectl with a kubeconfig. Errors fail the test.
func (f *fixture) kubectl(t *testing.T, config string, args ...string) string {
	t.Helper()
	out, err := f.cluster.Kubectl(t.Context(), config, args...)
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// get reads a path of the API with a kubeconfig. It needs far less CPU time than kubectl, so use it
// in await. The path can have a query.
func (f *fixture) get(ctx context.Context, config, path string) ([]byte, error) {
	client, err := f.cluster.Client(config)
	if err != nil {
		return nil, err
	}
	return client.Discovery().RESTClient().Get().RequestURI(path).DoRaw(ctx)
}

// namespace creates a namespace for the duration of the test. Its name is the prefix and a number,
// so that a repeated test does not meet the records, limits and metrics of its earlier run.
func (f *fixture) namespace(t *testing.T, prefix string) string {
	t.Helper()
	return f.namedNamespace(t, fmt.Sprint(prefix, "-", f.namespaces.Add(1)))
}

// namedNamespace creates a namespace that accepts pods. The test does not end before they are gone.
func (f *fixture) namedNamespace(t *testing.T, name string) string {
	t.Helper()
	core := f.client(t).CoreV1()
	await(t, func(ctx context.Context) error { // an earlier namespace can still have the name
		_, err := core.Namespaces().Create(ctx, &corev1.Namespace{Name: name}, metav1.CreateOptions{})
		return err
	})
	// The context ends before the first cleanup, so all namespaces of a test are deleted together.
	deleted := make(chan error, 1)
	context.AfterFunc(t.Context(), func() { deleted <- deleteNamespace(core, name) })
	t.Cleanup(func() { required.NoError(t, <-deleted) })
	await(t, func(ctx context.Context) error {
		_, err := core.ServiceAccounts(name).Get(ctx, "default", metav1.GetOptions{})
		return err
	})
	return name
}

// deleteNamespace deletes a namespace, and waits until its pods are gone. It deletes them itself,
// because Kubernetes would begin five seconds later, and give them their whole grace period.
func deleteNamespace(core corev1client.CoreV1Interface, name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	if err := core.Namespaces().Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		return err
	}
	return cluster.Poll(ctx, func(ctx context.Context) error {
		pods, err := core.Pods(name).List(ctx, metav1.ListOptions{})
		if err != nil || len(pods.Items) == 0 {
			return err
		}
		err = core.Pods(name).DeleteCollection(ctx, *metav1.NewDeleteOptions(1), metav1.ListOptions{})
		return errors.Join(err, fmt.Errorf("namespace %s has %d pods, want none", name, len(pods.Items)))
	})
}

// user creates a user who may download the dumps of the namespace, and returns the kubeconfig.
func (f *fixture) user(t *testing.T, namespace string) string {
	t.Helper()
	name := namespace + "-developer"
	f.admin(t, "create", "rolebinding", "-n", namespace, name, "--clusterrole=coredump-downloader", "--user="+name)
	config, err := f.cluster.Kubeconfig(name)
	if err != nil {
		t.Fatal(err)
	}
	return config
}
