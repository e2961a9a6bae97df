// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

const (
	// The namespace shop has shopWorkloads with shopReplicas each. At first, shopFailures fail.
	shopWorkloads, shopReplicas, shopFailures = 200, 10, 20
	// Each of the smallNamespaces has one pod, and one in smallFailureRate fails.
	smallNamespaces, smallFailureRate = 1000, 20
)

// overviews measures info without a name, with a real control plane. A small server replaces the
// kubelet, and coredump is not installed.
var overviews = benchmark{
	results: []result{
		{name: "overview_s", Unit: "s"},
		{name: "overview_vs_kubectl", Unit: "ratio", Peer: "kubectl get pods,events -o json", most: 2},
		{name: "overview_rss_plugin_mib", Unit: "MiB", most: 200},
		{name: "overview_all_failing_s", Unit: "s"},
		{name: "overview_all_failing_logs", Unit: "logs", most: 40},
		{name: "overview_1k_namespaces_s", Unit: "s"},
		{name: "overview_1k_namespaces_rss_plugin_mib", Unit: "MiB"},
	},
	measure: func(ctx context.Context, b *bench) (values, error) { return b.overviews(ctx) },
}

func (b *bench) overviews(ctx context.Context) (values, error) {
	c, err := b.startKubernetes(ctx)
	defer c.stop()
	if err != nil {
		return nil, err
	}
	config, err := c.Config(c.Admin)
	if err != nil {
		return nil, err
	}
	config.QPS = -1
	s := &shop{client: kubernetes.NewForConfigOrDie(config), ended: metav1.Now()}
	kubelet := httptest.NewTLSServer(http.HandlerFunc(s.serveLog))
	defer kubelet.Close()
	progress("creating %d pods", shopWorkloads*shopReplicas)
	err = errors.Join(s.createNode(ctx, kubelet.Listener.Addr()), s.createNamespace(ctx, "shop"))
	if err == nil {
		err = concurrently(shopWorkloads, func(i int) error { return s.createWorkload(ctx, "shop", i, shopReplicas, i < shopFailures) })
	}
	if err != nil {
		return nil, err
	}

	v := values{}
	var ours, theirs []float64
	for range repeats {
		took, peak, err1 := b.overview(ctx, c, "--namespace=shop", "20 of 200 workloads", "These fail to reach it")
		_, peer, err2 := b.shell(ctx, "kubectl get pods,events -n shop -o json >/dev/null", "KUBECONFIG="+c.Admin)
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		ours = append(ours, took)
		theirs = append(theirs, peer.Seconds())
		v["overview_rss_plugin_mib"] = max(v["overview_rss_plugin_mib"], peak)
	}
	v["overview_s"] = median(ours)
	v["overview_vs_kubectl"] = median(ours) / median(theirs)

	if err := concurrently(shopWorkloads, func(i int) error { return s.createPod(ctx, "shop", i, shopReplicas, true) }); err != nil {
		return nil, err
	}
	s.logs.Store(0)
	v["overview_all_failing_s"], _, err = b.overview(ctx, c, "--namespace=shop", "200 of 200 workloads", "Left out the logs")
	v["overview_all_failing_logs"] = float64(s.logs.Load())
	if err != nil {
		return nil, err
	}

	progress("creating %d namespaces", smallNamespaces)
	err = concurrently(smallNamespaces, func(i int) error {
		name := fmt.Sprint("team-", i)
		return errors.Join(s.createNamespace(ctx, name), s.createWorkload(ctx, name, 1, 1, i%smallFailureRate == 0))
	})
	if err != nil {
		return nil, err
	}
	v["overview_1k_namespaces_s"], v["overview_1k_namespaces_rss_plugin_mib"], err = b.overview(ctx, c, "-A", "250 of 1,200 workloads")
	return v, err
}

// overview runs info, checks that its output has the texts, and returns its time and memory.
func (b *bench) overview(ctx context.Context, c *control, scope string, texts ...string) (seconds, peakMiB float64, err error) {
	cmd := exec.CommandContext(ctx, filepath.Join(b.bin, "kubectl-coredump"), "info", scope)
	cmd.Env = []string{"KUBECONFIG=" + c.Admin, "HOME=" + c.Dir}
	start := time.Now()
	out, err := cmd.CombinedOutput()
	seconds = time.Since(start).Seconds()
	progress("%7.2fs info %s", seconds, scope)
	for _, text := range texts {
		if err != nil || !strings.Contains(string(out), text) {
			return 0, 0, errors.Join(err, fmt.Errorf("info %s must print %q:\n%.2000s", scope, text, out))
		}
	}
	if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
		peakMiB = float64(usage.Maxrss) / 1024
	}
	return seconds, peakMiB, nil
}

// concurrently calls f for the numbers below n.
func concurrently(n int, f func(int) error) error {
	var group errgroup.Group
	group.SetLimit(creators)
	for i := range n {
		group.Go(func() error { return f(i) })
	}
	return group.Wait()
}

// shop creates workloads. Those that fail cannot reach the first one.
type shop struct {
	client kubernetes.Interface
	ended  metav1.Time  // the time of all crashes
	logs   atomic.Int64 // the number of requests to the kubelet
}

func (s *shop) serveLog(w http.ResponseWriter, _ *http.Request) {
	s.logs.Add(1)
	stamp := s.ended.UTC().Format(time.RFC3339)
	for i := range 1000 {
		fmt.Fprintf(w, "%s INFO loaded product %d of the catalog\n", stamp, i)
	}
	fmt.Fprintln(w, stamp, "FATAL dial tcp app-0:8080: connect: connection refused")
}

func (s *shop) createNode(ctx context.Context, kubelet net.Addr) error {
	n := &corev1.Node{Name: "node"}
	if a, ok := kubelet.(*net.TCPAddr); ok {
		n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: a.IP.String()}}
		n.Status.DaemonEndpoints.KubeletEndpoint.Port = int32(a.Port)
	}
	_, err := s.client.CoreV1().Nodes().Create(ctx, n, metav1.CreateOptions{})
	return err
}

func (s *shop) createNamespace(ctx context.Context, name string) error {
	_, err := s.client.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{Name: name}, metav1.CreateOptions{})
	return err
}

// shopTemplate returns the pod of a workload, with 20 environment variables.
func shopTemplate(workload int) corev1.PodTemplateSpec {
	c := corev1.Container{Name: container, Image: "registry.example.com/shop:1"}
	for i := range 20 {
		c.Env = append(c.Env, corev1.EnvVar{Name: fmt.Sprint("SETTING_", i), Value: strings.Repeat("x", 40)})
	}
	return corev1.PodTemplateSpec{
		Labels: map[string]string{"app": fmt.Sprint("app-", workload)},
		Spec:   corev1.PodSpec{NodeName: "node", Containers: []corev1.Container{c}},
	}
}

// createWorkload creates a Deployment, its headless Service and its pods.
func (s *shop) createWorkload(ctx context.Context, namespace string, workload int, replicas int32, fails bool) error {
	t := shopTemplate(workload)
	meta := metav1.ObjectMeta{Name: t.Labels["app"]}
	_, err1 := s.client.AppsV1().Deployments(namespace).Create(ctx, &appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{
		Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: t.Labels}, Template: t,
	}}, metav1.CreateOptions{})
	_, err2 := s.client.CoreV1().Services(namespace).Create(ctx, &corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{
		Selector: t.Labels, ClusterIP: corev1.ClusterIPNone,
	}}, metav1.CreateOptions{})
	err := errors.Join(err1, err2)
	for i := range replicas {
		err = errors.Join(err, s.createPod(ctx, namespace, workload, i, fails))
	}
	return err
}

// createPod creates a pod with its status and one Event.
func (s *shop) createPod(ctx context.Context, namespace string, workload int, index int32, fails bool) error {
	t := shopTemplate(workload)
	set := t.Labels["app"] + "-v1"
	p := &corev1.Pod{ObjectMeta: t.ObjectMeta, Spec: t.Spec}
	p.Name = fmt.Sprint(set, "-", index)
	p.Labels["pod-template-hash"] = "v1"
	p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: set, UID: "uid", Controller: new(true)}}
	p, err := s.client.CoreV1().Pods(namespace).Create(ctx, p, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: s.ended}
	c := corev1.ContainerStatus{Name: container, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
	e := &corev1.Event{
		Name: p.Name, Type: corev1.EventTypeNormal, Reason: "Started", LastTimestamp: s.ended,
		InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: namespace, Name: p.Name, UID: p.UID},
	}
	if fails {
		ready.Status = corev1.ConditionFalse
		c = corev1.ContainerStatus{Name: container, RestartCount: 6}
		c.State.Waiting = &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}
		c.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{
			ContainerID: "containerd://" + p.Name, ExitCode: 1, Reason: "Error", StartedAt: s.ended, FinishedAt: s.ended,
		}
		e.Type = corev1.EventTypeWarning
		e.Reason = "BackOff"
	}
	p.Status.Phase = corev1.PodRunning
	p.Status.Conditions = []corev1.PodCondition{ready}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{c}
	_, err1 := s.client.CoreV1().Pods(namespace).UpdateStatus(ctx, p, metav1.UpdateOptions{})
	_, err2 := s.client.CoreV1().Events(namespace).Create(ctx, e, metav1.CreateOptions{})
	return errors.Join(err1, err2)
}
