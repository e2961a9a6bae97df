// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/publish/pace"
	"example.io/coredump/pkg/storage"
)

// record identifies a computed record by the Unix time of its first crash (32 bits), its pod (12
// bits) and its index in the schedule (20 bits). Records sort like their keys.
type record uint64

func (r record) time() time.Time { return time.Unix(int64(r>>32), 0).UTC() }
func (r record) pod() int        { return int(r >> 20 & 0xfff) }
func (r record) index() int      { return int(r & 0xfffff) }

// loops contains the computed records of a namespace.
type loops struct {
	Namespace
	number     int // the index in Cluster.Namespaces
	clusterUID string
	dir        string
	schedule   schedule
	// began and hashes contain the time of the first crash and the storage.HashPod of each pod.
	began  []time.Time
	hashes []string
	// records is sorted. It contains future records, but no deleted ones.
	records []record
	// suffix ends the keys, and size is that of each object in bytes.
	suffix string
	size   int64
	// logs is the same for the directory with the logs. In that, it is nil.
	logs *loops
}

// newLoops returns a namespace without records. Its pods begin to crash at different times, so that
// the records of a cluster arrive evenly.
func newLoops(c *Cluster, number int, s schedule, end time.Time) *loops {
	l := &loops{Namespace: c.Namespaces[number], number: number, clusterUID: c.UID, schedule: s, suffix: ".json", size: recordSize}
	l.dir = storage.CrashKey{Namespace: l.Name, Owner: l.UID}.Dir()
	random := rand.New(rand.NewPCG(l.Seed, 0))
	spread := max(l.Interval, pace.MaxDelay)
	past := s.until(l.Age - spread)
	for pod := range l.pods() {
		phase := time.Duration(random.Int64N(int64(spread)))
		l.began = append(l.began, end.Add(-phase-past[len(past)-1].at).Truncate(time.Second))
		l.hashes = append(l.hashes, storage.HashPod(l.podName(record(pod<<20))))
	}
	l.logs = l.newLogs()
	return l
}

// fill stores the records of each pod: the first one, and those from an index on.
func (l *loops) fill(from int) {
	for pod := range l.pods() {
		l.records = append(l.records, l.record(pod, 0))
		for i := max(1, from); i < len(l.schedule); i++ {
			l.records = append(l.records, l.record(pod, i))
		}
	}
	slices.Sort(l.records)
	for _, r := range l.records {
		if l.schedule[r.index()].log == v1alpha1.LogStored {
			l.logs.records = append(l.logs.records, r)
		}
	}
}

func (l *loops) podName(r record) string {
	if l.CronJobs {
		return jobName(r) + "-x7k2p"
	}
	return fmt.Sprintf("%s-%s-p%04d", Workload(r.pod()/l.Replicas), revision(r.pod()/l.Replicas), r.pod())
}

// jobName returns the name of the Job of a CronJob, which ends with its time in minutes.
func jobName(r record) string { return fmt.Sprintf("%s-%08d", Workload(r.pod()), r.time().Unix()/60) }

// workload returns v1alpha1.PodCrash.Workload for the index of a workload.
func (l *loops) workload(index int) string {
	if l.CronJobs {
		return "cronjob/" + Workload(index)
	}
	return "deployment/" + Workload(index)
}

// revision returns the pod-template-hash of a workload.
func revision(workload int) string { return fmt.Sprintf("7c9d8f%04d", workload) }

func (l *loops) crashTime(pod, crash int) time.Time {
	return l.began[pod].Add(time.Duration(crash) * l.Interval)
}

func (l *loops) record(pod, index int) record {
	return record(l.crashTime(pod, l.schedule[index].first).Unix())<<32 | record(pod<<20|index)
}

// written returns the records that the node of a pod has written until a time.
func (l *loops) written(pod int, t time.Time) schedule { return l.schedule.until(t.Sub(l.began[pod])) }

func (l *loops) storedAt(r record) time.Time { return l.began[r.pod()].Add(l.schedule[r.index()].at) }

// id replaces storage.NewID, which is slower. Its digits are the pod and a random number.
func (l *loops) id(r record) string {
	var digits [8]byte
	binary.BigEndian.PutUint64(digits[:], uint64(r.pod())<<52|rand.NewPCG(uint64(r), uint64(l.number)).Uint64()>>12)
	id := r.time().AppendFormat(make([]byte, 0, 32), "20060102t150405z-")
	return string(hex.AppendEncode(id, digits[:5]))
}

func (l *loops) key(r record) string {
	hash := l.hashes[r.pod()]
	if l.CronJobs {
		hash = storage.HashPod(l.podName(r))
	}
	return l.dir + l.id(r) + "." + hash + l.suffix
}

func (l *loops) object(r record) storage.Object {
	var etag [16]byte
	random := rand.NewPCG(uint64(l.number), uint64(r))
	binary.BigEndian.PutUint64(etag[:], random.Uint64())
	binary.BigEndian.PutUint64(etag[8:], random.Uint64())
	return storage.Object{Key: l.key(r), Size: l.size, ETag: hex.EncodeToString(etag[:]), LastModified: l.storedAt(r)}
}

// search returns the index of the first record that does not sort before a key.
func (l *loops) search(key string) int {
	return sort.Search(len(l.records), func(i int) bool { return l.key(l.records[i]) >= key })
}

// delete removes the records with the sorted keys. They are usually close to each other.
func (l *loops) delete(keys []string) {
	from := l.search(keys[0])
	to := l.search(keys[len(keys)-1] + "\x00")
	kept := slices.DeleteFunc(l.records[from:to], func(r record) bool {
		_, found := slices.BinarySearch(keys, l.key(r))
		return found
	})
	l.records = slices.Delete(l.records, from+len(kept), to)
}
