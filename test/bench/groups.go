// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"example.io/coredump/test/cluster"
)

// groups lists the groups of the crashes with kubectl, and opens the first page of kubectl coredump
// ui. The names of the results begin with name.
func (b *bench) groups(ctx context.Context, set crashSet, name string) (v values, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, listTimeout, fmt.Errorf("not listed within %s", listTimeout))
	defer cancel()
	if err := b.emptyStore(); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.emptyStore()) }()
	c, err := b.startControl(ctx)
	defer c.stop()
	if err != nil {
		return nil, err
	}
	n := set.namespaces * set.records
	progress("writing the records and the history of %d crashes", n)
	if err := b.writeCrashes(ctx, c.Cluster, set); err != nil {
		return nil, err
	}
	server, err := c.system.StartAPIServer(ctx)
	if err != nil {
		return nil, err
	}
	one := func() (time.Duration, error) {
		return timedGet(ctx, c.Cluster, set.groups, "crashgroups", "-n", groupNamespace(0))
	}
	v = values{}
	for _, m := range []struct {
		name    string
		repeats int
		run     func() (time.Duration, error)
	}{
		{"_first_s", 1, one}, // directly after the start of the server
		{"_repeated_s", repeats, one},
		{"_all_s", 1, func() (time.Duration, error) {
			return timedGet(ctx, c.Cluster, set.namespaces*set.groups, "crashgroups", "-A")
		}},
		{"_ui_s", repeats, func() (time.Duration, error) {
			return b.firstPage(ctx, c.Cluster, set.namespaces*set.groups)
		}},
	} {
		var seconds []float64
		for range m.repeats {
			took, err := m.run()
			if err != nil {
				return nil, fmt.Errorf("%w\n%s", err, server.Tail())
			}
			seconds = append(seconds, took.Seconds())
		}
		v[name+m.name] = median(seconds)
		progress("groups of %d crashes, %s: %.2f", n, m.name, seconds)
	}
	if set.loop {
		if v[name+"_info_s"], err = b.newestCrash(ctx, c.Cluster); err != nil {
			return nil, err
		}
	}
	v[name+"_rss_apiserver_mib"], err = peakMiB(server.PID())
	return v, err
}

// newestCrash returns the seconds that kubectl coredump info needs for the pod of crashLoop.
func (b *bench) newestCrash(ctx context.Context, c *cluster.Cluster) (float64, error) {
	_, crash := exampleCrash(groupNamespace(0), 0, time.Now())
	command := fmt.Sprintf("kubectl coredump info -n %s %s", groupNamespace(0), crash.Spec.PodName)
	_, took, err := b.shell(ctx, command, "KUBECONFIG="+c.Admin)
	return took.Seconds(), err
}

func groupNamespace(i int) string { return fmt.Sprintf("groups-%d", i) }

// writeCrashes creates the namespaces, and writes the crashes to the directory of the store. All
// namespaces have the same crashes.
func (b *bench) writeCrashes(ctx context.Context, c *cluster.Cluster, set crashSet) error {
	config, err := c.Config(c.Admin)
	if err != nil {
		return err
	}
	config.QPS = -1
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	example := groupNamespace(0)
	objects, err := exampleCrashes(ctx, example, set)
	if err != nil {
		return err
	}
	for i := range set.namespaces {
		ns := &corev1.Namespace{Name: groupNamespace(i)}
		if ns, err = client.CoreV1().Namespaces().Create(ctx, ns, metav1.CreateOptions{}); err != nil {
			return err
		}
		for key, data := range objects {
			key, data = inNamespace(key, data, example, ns.Name, string(ns.UID))
			if err := b.writeObject(key, data); err != nil {
				return err
			}
		}
	}
	return nil
}

// groupBenchmark returns the benchmark for a set of crashes. If it is slow, it runs only if its
// name is requested.
func groupBenchmark(set crashSet, suffix string, slow bool) benchmark {
	name := "groups_" + suffix
	page := 6.0 // seconds until the first page of kubectl coredump ui
	if set.namespaces <= 10 {
		page = 1
	}
	b := benchmark{
		results: []result{
			{name: name + "_first_s", Unit: "s", most: 3},
			{name: name + "_repeated_s", Unit: "s", most: 0.5},
			{name: name + "_all_s", Unit: "s"},
			{name: name + "_ui_s", Unit: "s", most: page},
			{name: name + "_rss_apiserver_mib", Unit: "MiB", most: 512},
		},
		measure: func(ctx context.Context, b *bench) (values, error) { return b.groups(ctx, set, name) },
	}
	if set.loop { // the limit is that of crash_to_stack_seconds
		b.results = append(b.results, result{name: name + "_info_s", Unit: "s", most: 2})
	}
	if slow {
		b.onRequest = name
	}
	return b
}
