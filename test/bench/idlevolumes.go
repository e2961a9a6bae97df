// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"example.io/coredump/pkg/apis/coredump"
)

var (
	idleVolumes   = idlePods{count: 30, files: 100, phase: corev1.PodRunning}.benchmark("volumes_idle_cpu_percent")
	completedPods = idlePods{count: 1000, phase: corev1.PodSucceeded}.benchmark("volumes_completed_cpu_percent")
)

// idlePods are pods with the annotation collect-volume that write nothing.
type idlePods struct {
	count int
	// files is the number of unrelated files in each volume. With 0, the volume is gone.
	files int
	phase corev1.PodPhase
}

// benchmark measures the whole CPU time of a node handler with these pods.
func (p idlePods) benchmark(name string) benchmark {
	return benchmark{
		results: []result{{name: name, Unit: "% of a core", most: 3}},
		measure: func(ctx context.Context, b *bench) (values, error) {
			percent, err := p.measure(ctx, b)
			return values{name: percent}, err
		},
	}
}

func (p idlePods) measure(ctx context.Context, b *bench) (percent float64, err error) {
	c, err := b.startControl(ctx)
	defer c.stop()
	if err != nil {
		return 0, err
	}
	pods := filepath.Join(c.Dir, "pods")
	watched := filepath.Join(c.Dir, "watched")
	if err := errors.Join(os.Mkdir(pods, 0o755), os.Mkdir(watched, 0o755), p.create(ctx, c, pods)); err != nil {
		return 0, err
	}
	n, err := c.system.StartNodeHandler(ctx, watched, "--collect-volumes-from="+pods, "--min-free=1Gi")
	if err != nil {
		return 0, err
	}
	const warmup, period = 10 * time.Second, 30 * time.Second
	var cpu [2]time.Duration
	for i, d := range []time.Duration{warmup, period} {
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(d):
		}
		if cpu[i], err = processCPU(n.PID()); err != nil {
			return 0, err
		}
	}
	return 100 * (cpu[1] - cpu[0]).Seconds() / period.Seconds(), nil
}

// create creates the pods, and their volumes below dir.
func (p idlePods) create(ctx context.Context, c *control, dir string) error {
	config, err := c.Config(c.Admin)
	if err != nil {
		return err
	}
	config.QPS = -1 // no limit
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	pods := client.CoreV1().Pods(metav1.NamespaceDefault)
	for range p.count {
		created, err := pods.Create(ctx, &corev1.Pod{
			GenerateName: "idle-", Annotations: map[string]string{coredump.CollectVolumeAnnotation: "dumps"},
			Spec: corev1.PodSpec{
				NodeName: "node-1", Volumes: []corev1.Volume{{Name: "dumps"}}, // an emptyDir by default
				Containers: []corev1.Container{{Name: container, Image: "app", VolumeMounts: []corev1.VolumeMount{{Name: "dumps", MountPath: "/dumps"}}}},
			},
		}, metav1.CreateOptions{})
		if err != nil {
			return err
		}
		created.Status.Phase = p.phase
		_, err = pods.UpdateStatus(ctx, created, metav1.UpdateOptions{})
		volume := filepath.Join(dir, string(created.UID), "volumes/kubernetes.io~empty-dir/dumps")
		for i := range p.files {
			err = errors.Join(err, os.MkdirAll(volume, 0o755), os.WriteFile(fmt.Sprintf("%s/%d.tmp", volume, i), []byte("x"), 0o600))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
