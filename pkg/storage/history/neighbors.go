// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
)

// ownersSize limits the memory for the owners of all namespaces, in bytes.
const ownersSize = 32 << 20

// owners finds the workload of a record by its key, which contains only an ID and the hash of a
// pod. The history has the workload for each ID that it counts. Newer records belong to the
// workload of the counted records of their pod. The zero value knows no record.
type owners struct {
	history storage.Object // from which they were read
	// crashes is sorted by id.
	crashes []ownedCrash
	// pods contains the workloads by storage.HashPod. It is "" for a pod that had several.
	pods map[string]string
}

// ownedCrash is small, because a history can have a million crashes.
type ownedCrash struct {
	id       uint64 // hash of the ID
	workload *string
}

// Neighbors returns a function that reports whether the record of a crash or a dump belongs to a
// neighbor of a workload; see crashgroup.AreNeighbors. It reports false if that is unknown.
func (r *Reader) Neighbors(ctx context.Context, namespace, uid, workload string) (func(storage.Object) bool, error) {
	last, err := latest(ctx, r.bucket, namespace, uid)
	if err != nil {
		return nil, err
	}
	scope := storage.Scope{Namespace: namespace, NamespaceUID: uid}
	known, _ := r.owners.Get(scope)
	if known.history.Key != last.Key || known.history.ETag != last.ETag {
		if known, err = r.readOwners(ctx, namespace, uid); err != nil {
			return nil, err
		}
		r.owners.Add(scope, known, known.size())
	}
	return known.neighborsOf(workload), nil
}

func (r *Reader) readOwners(ctx context.Context, namespace, uid string) (owners, error) {
	memory := r.dumps.Budget().Begin(namespace)
	defer memory.Release()
	l, err := r.WithMemory(memory).List(ctx, namespace, uid)
	if err != nil {
		return owners{}, err
	}
	h, err := l.readHistory(ctx)
	if err != nil {
		return owners{}, err
	}
	o := l.podOwners(h)
	for _, g := range h.groups.Groups() {
		workload := strings.Clone(g.Spec.Workload) // must not keep the group in memory
		for _, id := range g.Crashes {
			o.crashes = append(o.crashes, ownedCrash{xxhash.Sum64String(id), &workload})
		}
	}
	slices.SortFunc(o.crashes, func(a, b ownedCrash) int { return cmp.Compare(a.id, b.id) })
	return o, nil
}

// podOwners returns the owners of the pods with a listed record that h counts.
func (l *Listing) podOwners(h *History) owners {
	o := owners{history: l.history, pods: map[string]string{}}
	for obj := range l.crashes {
		id, pod := idAndPod(obj)
		workload := h.groups.WorkloadOf(id)
		switch other, seen := o.pods[pod]; {
		case workload == "":
		case !seen:
			o.pods[strings.Clone(pod)] = workload
		case other != workload:
			o.pods[strings.Clone(pod)] = ""
		}
	}
	return o
}

// size returns the approximate memory in bytes.
func (o *owners) size() int64 { return int64(1000 + 16*cap(o.crashes) + 100*len(o.pods)) }

func (o *owners) neighborsOf(workload string) func(storage.Object) bool {
	return func(record storage.Object) bool {
		id, pod := idAndPod(record)
		owner := o.pods[pod]
		compare := func(c ownedCrash, id uint64) int { return cmp.Compare(c.id, id) }
		if i, counted := slices.BinarySearchFunc(o.crashes, xxhash.Sum64String(id), compare); counted {
			owner = *o.crashes[i].workload
		}
		return crashgroup.AreNeighbors(owner, workload)
	}
}

// idAndPod returns the ID and the storage.HashPod for the record of a crash or a dump.
func idAndPod(record storage.Object) (id, pod string) {
	if k, _, ok := storage.ParseCrashKey(record.Key); ok {
		return k.ID, k.PodHash
	}
	k, _ := storage.ParseKey(record.Key)
	return k.ID, storage.HashPod(k.Pod)
}
