// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"bytes"
	_ "embed" // for exits.jsonl
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/publish/pace"
)

const (
	// recordSize is the size of all computed records in bytes, so that a list does not have to
	// compute them. It is the average of 50 real records of exits.
	recordSize = 3200
	// addedSize is the space for the fields that the examples lack, and sampleSize that for a
	// sample of the memory.
	addedSize, sampleSize = 650, 54
	// runTime is the time from the start of a container to its crash.
	runTime = 10 * time.Second
)

// exitsJSON contains real records of a service in Node.js, one in each line.
//
//go:embed testdata/exits.jsonl
var exitsJSON []byte

// examples returns these records, with as many samples as fit into recordSize.
var examples = sync.OnceValue(func() (all []*v1alpha1.PodCrash) {
	for line := range bytes.Lines(exitsJSON) {
		c := &v1alpha1.PodCrash{}
		if err := json.Unmarshal(line, c); err != nil {
			panic(err)
		}
		m := c.Spec.Process.Exit.Memory
		for range (recordSize - addedSize - len(line)) / sampleSize {
			m.Samples = append(m.Samples, m.Samples[len(m.Samples)-1])
		}
		all = append(all, c)
	}
	return all
})

// crash returns a record. All records of a workload have the same group.
func (l *loops) crash(r record) *v1alpha1.PodCrash {
	pod := r.pod()
	workload := pod / l.Replicas
	random := rand.NewPCG(uint64(r), uint64(l.number))
	c := examples()[(int(l.Seed)+workload)%len(examples())].DeepCopy()
	c.Namespace = l.Name
	c.Name = l.podName(r) + ".app." + l.id(r)
	c.Labels = podLabels(Workload(workload), revision(workload))

	s := &c.Spec
	s.ClusterUID = l.clusterUID
	s.NamespaceUID = l.UID
	s.NodeName = fmt.Sprintf("node-%d-%d", l.number, pod)
	s.PodName = l.podName(r)
	s.PodUID = fmt.Sprintf("%s-c87b-478d-abb6-%012d", l.hashes[pod], l.number)
	s.PodStartTime = &metav1.Time{Time: l.began[pod].Add(-runTime)}
	s.ContainerID = fmt.Sprintf("containerd://%016x%016x%016x%016x", random.Uint64(), random.Uint64(), random.Uint64(), random.Uint64())
	s.Owner = &v1alpha1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: Workload(workload) + "-" + revision(workload)}
	if l.CronJobs {
		c.Labels = map[string]string{"app": Workload(workload)}
		s.Owner = &v1alpha1.OwnerReference{APIVersion: "batch/v1", Kind: "Job", Name: jobName(r)}
		s.PodStartTime = &metav1.Time{Time: r.time().Add(-runTime)}
	}
	s.Process.Time = metav1.NewTime(r.time())
	exit := s.Process.Exit
	exit.StartTime = &metav1.Time{Time: r.time().Add(-runTime)}
	exit.RecordedSince = &metav1.Time{Time: l.began[pod].Add(-Day)}
	for i := range exit.Memory.Samples {
		exit.Memory.Samples[i].Anonymous += int64(random.Uint64()%256) << 12
	}

	w := l.schedule[r.index()]
	c.Status.Log = w.log
	c.Status.NewError = w.newError
	c.Status.RepeatDelaySeconds = int32(w.delay / time.Second)
	if w.delay > pace.MinDelay {
		c.Status.RepeatsDueTime = &metav1.Time{Time: l.storedAt(r).Add(w.delay)}
	}
	c.Status.Repeats = l.repeats(pod, w.first, w.last)
	for crash := w.first + 1; crash <= w.last; crash++ {
		c.Status.Repeats.Times = append(c.Status.Repeats.Times, metav1.NewTime(l.crashTime(pod, crash)))
	}
	return c
}

// repeats returns the crashes after first up to last without their times, or nil if there are none.
func (l *loops) repeats(pod, first, last int) *v1alpha1.CrashRepeats {
	if first == last {
		return nil
	}
	return &v1alpha1.CrashRepeats{Count: int64(last - first), LastTime: metav1.NewTime(l.crashTime(pod, last))}
}

// content returns a log, or the JSON of a record, followed by spaces up to recordSize.
func (l *loops) content(r record) ([]byte, error) {
	if l.logs == nil {
		return storedLog(), nil
	}
	data, err := json.Marshal(l.crash(r))
	if len(data) > recordSize {
		return nil, fmt.Errorf("%s has %d bytes, but the model allows %d", l.key(r), len(data), recordSize)
	}
	return append(data, bytes.Repeat([]byte(" "), recordSize-len(data))...), err
}

func podLabels(workload, revision string) map[string]string {
	return map[string]string{"app": workload, "pod-template-hash": revision}
}
