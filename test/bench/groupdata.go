// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
)

const (
	day = 24 * time.Hour
	// crashDays is the time in which the crashes happened, and recordDays that for which their
	// records are kept. gc counts them after a day.
	crashDays, recordDays = 90, 30
	// groupsPerNamespace is the number of bugs in a namespace: 5 programs of each of 20 services.
	groupsPerNamespace = 100
	// exampleUID is the UID of the namespace of exampleCrashes.
	exampleUID = "7f3f6c1e-58a5-4f0a-8a53-0d9c1f0e4b11"
)

// crashSet describes the crashes of a benchmark.
type crashSet struct {
	// Each of the namespaces has had as many crash records and groups in the period.
	namespaces, records, groups int
	period                      time.Duration
	// loop is true if all records are of the same stack and container, and have repeats.
	loop bool
}

// crashLoop is a container that writes 40 records an hour, which is the limit of a node, for as
// long as a history remembers IDs. 28,800 of them are left.
//
// A repeated list of its groups is fast, because the history already counts most records. After a
// record that arrives hours late, the server lists all records of the namespace for about a day. A
// damaged record also slows it down. The benchmark has neither.
var crashLoop = crashSet{namespaces: 1, records: 60 * 24 * 40, groups: 1, period: 60 * day, loop: true}

// spreadCrashes distributes n crashes to namespaces with 500 each, but to at most 200.
func spreadCrashes(n int) crashSet {
	namespaces := min(n/500, 200)
	return crashSet{namespaces: namespaces, records: n / namespaces, groups: groupsPerNamespace, period: crashDays * day}
}

// exampleCrashes returns the objects of a namespace by their keys, just before gc updates its
// history.
func exampleCrashes(ctx context.Context, namespace string, set crashSet) (map[string][]byte, error) {
	var bucket storagetest.Memory
	crashes := storage.NewCrashes(&bucket)
	now := time.Now()
	updated := now.Add(-day)
	if set.loop { // twice a day, by a job that runs each hour
		updated = now.Add(-13 * time.Hour)
	}
	for i := range set.records {
		at := now.Add(-time.Duration(i) * (set.period / time.Duration(set.records)))
		variant := i
		if set.loop {
			variant = 0
		}
		k, c := exampleCrash(namespace, variant, at)
		if set.loop {
			c.Status.Repeats = &v1alpha1.CrashRepeats{Count: 8, LastTime: metav1.NewTime(at)}
		}
		if s := c.Status.Summary; at.Before(updated) { // saves time; the history has only the frames
			s.Stacks = nil
			s.Others = nil
		}
		if err := crashes.Put(ctx, k, c); err != nil {
			return nil, err
		}
		bucket.SetTime(k.Record(), at)
	}
	h, err := history.Load(ctx, &bucket, namespace, exampleUID)
	if err != nil {
		return nil, err
	}
	var all []storage.Object
	for obj, err := range crashes.Records(ctx, storage.Scope{Namespace: namespace}, "") {
		if err != nil {
			return nil, err
		}
		all = append(all, obj)
	}
	old := func(l storage.ListedCrash) bool { return l.Key.Time().Before(updated) }
	if _, err := h.Add(ctx, crashes, slices.Values(all), old); err != nil {
		return nil, err
	}
	if err := h.Save(ctx, &bucket, "cluster", history.Limits{Complete: updated}); err != nil {
		return nil, err
	}
	objects := map[string][]byte{}
	for key, content := range bucket.Content() {
		if k, _ := storage.ParseRecordKey(key); k.ID == "" || now.Sub(k.Time()) < recordDays*day {
			objects[key] = []byte(content)
		}
	}
	return objects, nil
}

// exampleCrash returns a crash of one of the programs. Each service has a new version every week.
func exampleCrash(namespace string, i int, at time.Time) (storage.CrashKey, *v1alpha1.PodCrash) {
	k := storage.Key{Namespace: namespace, Pod: fmt.Sprintf("checkout-5d8f7c9b4-%02d", i%50), Container: container, ID: storage.NewID(at, fmt.Sprint(i))}
	c := storagetest.Record(k, i).PodCrash()
	c.Spec.NamespaceUID = exampleUID
	c.Spec.Process.Time = metav1.NewTime(at)
	c.Spec.Process.Executable += fmt.Sprint("-", string(rune('a'+i%groupsPerNamespace/20)))
	week := at.Unix() / int64(7*day/time.Second)
	c.Spec.Image = fmt.Sprintf("registry.example.com/shop/checkout:1.%d", week)
	hash := fmt.Sprint("5d8f", week)
	c.Labels["pod-template-hash"], c.Spec.Owner.Name = hash, c.Labels["app.kubernetes.io/name"]+"-"+hash
	c.Status.Core = v1alpha1.CoreStatus{State: v1alpha1.CoreMissing, Reason: "rate-limit"}
	c.Status.RepeatDelaySeconds = 115
	return storage.CrashKey{Namespace: namespace, Owner: exampleUID, ID: k.ID, PodHash: storage.HashPod(k.Pod)}, c
}

// inNamespace returns the key and the content of an object of exampleCrashes for another namespace.
func inNamespace(key string, data []byte, from, namespace, uid string) (string, []byte) {
	dir := from + "/" + exampleUID + "/"
	return string(bytes.Replace([]byte(key), []byte(dir), []byte(namespace+"/"+uid+"/"), 1)), bytes.ReplaceAll(data, []byte(exampleUID), []byte(uid))
}
