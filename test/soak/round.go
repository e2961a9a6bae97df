// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/test/cluster"
)

// limitedPod may have only three dumps, so its crashes share records.
const limitedPod = "limited"

var pods = []string{"first", "second", "third", limitedPod}

// round is a namespace, and the crashes of its pods.
type round struct {
	*soak
	namespace  string
	containers map[string]*cluster.Container // by pod
	// downloaded contains the names of the dumps with the right bytes.
	downloaded map[string]bool

	mu    sync.Mutex
	ended ledger
}

// newRound creates the namespace and the pods.
func (s *soak) newRound(ctx context.Context, namespace string) (*round, error) {
	ctx, cancel := bounded(ctx)
	defer cancel()
	r := &round{soak: s, namespace: namespace, containers: map[string]*cluster.Container{}, downloaded: map[string]bool{}}
	for _, name := range append(slices.Clone(pods), directPod) {
		pod := metav1.ObjectMeta{Namespace: namespace, Name: name}
		if name == limitedPod {
			pod.Annotations = map[string]string{admission.KeyMaxPerHour: "3"}
		}
		container, err := s.Cluster.CreateContainer(ctx, pod, "app")
		if err != nil {
			return nil, err
		}
		r.containers[name] = container
	}
	return r, s.kubectl(ctx, "create", "rolebinding", user, "-n", namespace, "--clusterrole=coredump-downloader", "--user="+user)
}

// remove removes all that the round has created, so that a run of any length needs the same space.
func (r *round) remove(ctx context.Context) error {
	ctx, cancel := bounded(ctx)
	defer cancel()
	for _, c := range r.containers {
		c.Remove()
	}
	if err := r.kubectl(ctx, "delete", "pods", "--all", "-n", r.namespace, "--force"); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "delete", "namespace", r.namespace, "--wait=false"); err != nil {
		return err
	}
	return removeObjects(r.namespace)
}

func (r *round) ledger() ledger {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ended
}

// storm crashes processes in all pods, and runs the activities until wait returns.
func (r *round) storm(ctx context.Context, wait func(context.Context) error, activities ...activity) error {
	group, ctx := errgroup.WithContext(ctx)
	storm, end := context.WithCancel(ctx)
	for _, pod := range pods {
		activities = append(activities, r.crashesOf(pod))
	}
	for _, run := range activities {
		random := r.newRandom()
		group.Go(func() error { return run(ctx, storm, random) })
	}
	group.Go(func() error {
		defer end()
		return wait(ctx)
	})
	return group.Wait()
}

// crashesOf returns the activity of a pod: by default, a crash about every two seconds.
func (r *round) crashesOf(pod string) activity {
	choices := []string{corepipe, corepipe, corestack, "", ""}
	return func(ctx, storm context.Context, random *rand.Rand) error {
		for sleep(storm, around(random, *pause/3)) {
			if err := r.crashOnce(ctx, random, pod, choices[random.IntN(len(choices))]); err != nil {
				return err
			}
		}
		return nil
	}
}

// crashOnce adds a crash to the ledger, and returns when the next one would have another time.
func (r *round) crashOnce(ctx context.Context, random *rand.Rand, pod, victim string) error {
	c, err := r.crash(ctx, random, r.containers[pod], pod, victim)
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.ended = append(r.ended, c)
	r.mu.Unlock()
	sleep(ctx, time.Until(time.Unix(c.to+1, 0).Add(clockLag)))
	return ctx.Err()
}
