// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/cluster"
)

const (
	// listNamespaces is the number of namespaces with dumps and with objects in etcd.
	listNamespaces = 10
	// dumpsPerPod is the number of dumps of a pod. They share a directory of the store.
	dumpsPerPod = 10
	// repeats is the number of repeated lists from each server, in turn.
	repeats = 5
	// listTimeout is the timeout for all lists.
	listTimeout = 30 * time.Minute
	// creators is the number of concurrent requests that create objects in etcd.
	creators = 16
	// etcdBytes limits the size of all objects in etcd, which by default stores at most 2 GiB.
	etcdBytes = 1200 << 20
)

// listBenchmark compares lists of n dumps through kube-apiserver with lists of as many ConfigMaps
// of the same size. If it is slow, it runs only if its name is requested. The API server caches
// records, so the first list after its start is slower than a repeated one.
func listBenchmark(n int, suffix string, slow bool) benchmark {
	name := "list_" + suffix
	ratio := 2.0
	if n < 10_000 { // the peer is then so quick that the store's list of the keys matters
		ratio = 3
	}
	b := benchmark{
		results: []result{
			{name: name + "_first_namespace_s", Unit: "s"}, // directly after the start of the server
			{name: name + "_first_s", Unit: "s"},
			{name: name + "_repeated_s", Unit: "s"},
			{name: name + "_json_page_s", Unit: "s"},
			{name: name + "_plugin_s", Unit: "s"},
			{name: name + "_repeated_vs_etcd", Unit: "ratio", Peer: "ConfigMaps in etcd", most: ratio},
			{name: name + "_rss_apiserver_mib", Unit: "MiB", most: 512},
		},
		measure: func(ctx context.Context, b *bench) (values, error) { return b.lists(ctx, n, name) },
	}
	if slow {
		b.onRequest = name
	}
	return b
}

func (b *bench) lists(ctx context.Context, n int, name string) (v values, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, listTimeout, fmt.Errorf("not listed within %s", listTimeout))
	defer cancel()
	defer func() { err = errors.Join(err, b.emptyStore()) }()
	progress("writing %d records", n)
	size, err := b.writeDumps(n)
	if err != nil {
		return nil, err
	}
	c, err := b.startControl(ctx)
	defer c.stop()
	if err != nil {
		return nil, err
	}
	size = min(size, etcdBytes/n)
	progress("creating %d objects of %d bytes in etcd", n, size)
	if err := createObjects(ctx, c.Cluster, n, size); err != nil {
		return nil, err
	}
	server, err := c.system.StartAPIServer(ctx)
	if err != nil {
		return nil, err
	}
	one, err := timedGet(ctx, c.Cluster, n/listNamespaces, "coredumps", "-n", listNamespace(0))
	if err != nil {
		return nil, err
	}
	var ours, etcd []float64
	for range 1 + repeats {
		dumps, err1 := timedGet(ctx, c.Cluster, n, "coredumps", "-A")
		objects, err2 := timedGet(ctx, c.Cluster, n, "configmaps", "-A", "-l", "bench")
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		progress("%d dumps %.2fs, objects in etcd %.2fs", n, dumps.Seconds(), objects.Seconds())
		ours = append(ours, dumps.Seconds())
		etcd = append(etcd, objects.Seconds())
	}
	env := "KUBECONFIG=" + c.Admin
	_, page, err := b.shell(ctx, "kubectl get --raw '/apis/coredump.example.io/v1alpha1/coredumps?limit=500' >/dev/null", env)
	if err != nil {
		return nil, err
	}
	_, plugin, err := b.shell(ctx, fmt.Sprintf("kubectl coredump list -A | wc -l | grep -x %d", n+1), env)
	if err != nil {
		return nil, err
	}
	peak, err := peakMiB(server.PID())
	return values{
		name + "_first_namespace_s": one.Seconds(),
		name + "_first_s":           ours[0],
		name + "_repeated_s":        median(ours[1:]),
		name + "_json_page_s":       page.Seconds(),
		name + "_plugin_s":          plugin.Seconds(),
		name + "_repeated_vs_etcd":  median(ours[1:]) / median(etcd[1:]),
		name + "_rss_apiserver_mib": peak,
	}, err
}

// listNamespace returns the name of a namespace.
func listNamespace(i int) string { return fmt.Sprintf("lists-%d", i) }

// timedGet prints n objects with kubectl, which requests pages of 500.
func timedGet(ctx context.Context, c *cluster.Cluster, n int, args ...string) (time.Duration, error) {
	start := time.Now()
	out, err := c.Kubectl(ctx, c.Admin, append([]string{"get", "--no-headers"}, args...)...)
	if err != nil {
		return 0, err
	}
	took := time.Since(start)
	if got := strings.Count(string(out), "\n"); got != n {
		return 0, fmt.Errorf("kubectl get %v has %d lines, want %d", args, got, n)
	}
	return took, nil
}

// writeDumps writes n dumps to the directory of the store, because uploads would take too long. It
// returns the length of a record. The bodies are empty, as lists do not read them.
func (b *bench) writeDumps(n int) (size int, err error) {
	begin := time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)
	for i := range n {
		at := begin.Add(time.Duration(i) * time.Second)
		k := storage.Key{
			Namespace: listNamespace(i * listNamespaces / n),
			Pod:       fmt.Sprintf("checkout-5d8f7c9b4-%05d", i/dumpsPerPod),
			Container: container,
			ID:        storage.NewID(at, fmt.Sprint(i)),
		}
		record := storagetest.Record(k, i)
		crash.SetGroup(record.PodCrash()) // as a node does
		data, err := storage.EncodeRecord(k, record)
		if err != nil {
			return 0, err
		}
		size = len(data)
		if err := errors.Join(b.writeObject(k.Record(), data), b.writeObject(k.Body(storage.CodecZstd), nil)); err != nil {
			return 0, err
		}
	}
	return size, nil
}

// writeObject writes an object to the directory of the store.
func (b *bench) writeObject(key string, content []byte) error {
	file := filepath.Join(b.store.Data(), key)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, content, 0o644)
}

// createObjects creates n ConfigMaps of about the given size.
func createObjects(ctx context.Context, c *cluster.Cluster, n, size int) error {
	config, err := c.Config(c.Admin)
	if err != nil {
		return err
	}
	config.QPS = -1
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	for i := range listNamespaces {
		ns := &corev1.Namespace{Name: listNamespace(i)}
		if _, err := client.CoreV1().Namespaces().Create(ctx, ns, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(creators)
	for i := range n {
		group.Go(func() error {
			m := &corev1.ConfigMap{
				Name: fmt.Sprintf("checkout-5d8f7c9b4-%06d", i), Labels: map[string]string{"bench": ""},
				Data: map[string]string{"record": strings.Repeat("x", size)},
			}
			_, err := client.CoreV1().ConfigMaps(listNamespace(i*listNamespaces/n)).Create(ctx, m, metav1.CreateOptions{})
			return err
		})
	}
	return group.Wait()
}
