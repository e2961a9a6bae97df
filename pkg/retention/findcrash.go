// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// ErrUnknownCrash means that the bucket has no object of a crash with the name.
var ErrUnknownCrash = errors.New("the store has no crash, dump or log with this name")

// NamedCrash contains the objects of one crash.
type NamedCrash struct {
	// Objects are in the order in which they must be removed: the dump, beginning with its record,
	// the log, the crash record, and the core record. FindCrash finds those that remain after any
	// of these steps.
	Objects []storage.Object
	// OnlyRecord is true if the crash has neither a dump nor a log.
	OnlyRecord bool
	// CorePending is true if the node has not reported yet what became of the core. It can still
	// upload a dump.
	CorePending bool
}

// FindCrash lists the objects of a crash, in all namespaces that have had the name of its
// namespace. It returns ErrUnknownCrash if it finds no object, and ErrCorrupt if it cannot check
// the name.
//
// The keys of records and logs lack the name of the container, so FindCrash reads a record unless
// the dump is complete. Otherwise a mistake in that name would remove them, and leave the core.
func FindCrash(ctx context.Context, b storage.Bucket, name storage.Key) (*NamedCrash, error) {
	dump, err := listOwn(ctx, b, name.Dir()+name.ID+".", func(key string) bool {
		_, ok := storage.ParseKey(key)
		return ok
	})
	if err != nil {
		return nil, err
	}
	logs, err := findInOwners(ctx, b, name, storage.LogsPrefix, storage.CrashKey.Log)
	if err != nil {
		return nil, err
	}
	records, err := findInOwners(ctx, b, name, storage.CrashesPrefix, storage.CrashKey.Record, storage.CrashKey.CoreRecord)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(dump, func(o storage.Object) bool { return o.Key == name.Record() })
	isUploaded := i >= 0
	if isUploaded {
		dump = slices.Concat(dump[i:], dump[:i])
	}
	found := &NamedCrash{Objects: slices.Concat(dump, logs, records), OnlyRecord: len(dump)+len(logs) == 0}
	if len(found.Objects) == 0 {
		return nil, ErrUnknownCrash
	}
	if isUploaded || len(records) == 0 {
		return found, nil
	}
	last, err := storage.NewCrashes(b).Read(ctx, records[len(records)-1])
	switch {
	case err != nil:
		return nil, err
	case last.Record == nil:
		return nil, fmt.Errorf("read %s: %w", last.Object.Key, last.Err)
	case last.Record.Name != name.Name():
		return nil, fmt.Errorf("%w; the crash with this ID is %s", ErrUnknownCrash, last.Record.Name)
	}
	found.CorePending = last.Record.Status.Core.State == v1alpha1.CorePending
	return found, nil
}

// findInOwners returns the objects of a crash that exist below a prefix, in the order of keys. It
// lists them, because gc has no permission to read logs.
func findInOwners(
	ctx context.Context, b storage.Bucket, name storage.Key, prefix string, keys ...func(storage.CrashKey) string,
) (found []storage.Object, _ error) {
	var crashes []storage.CrashKey
	if !name.Unidentified() {
		for owner, err := range b.ListDirs(ctx, prefix+name.Namespace+"/", "") {
			if err != nil {
				return nil, err
			}
			crashes = append(crashes, storage.CrashKey{Namespace: name.Namespace, Owner: owner, ID: name.ID, PodHash: storage.HashPod(name.Pod)})
		}
	} else if prefix == storage.CrashesPrefix { // the name has the node in place of the pod
		crashes = []storage.CrashKey{{Namespace: name.Namespace, Owner: name.Pod, ID: name.ID}}
	}
	for _, k := range crashes {
		for _, key := range keys {
			objects, err := listOwn(ctx, b, key(k), func(listed string) bool { return listed == key(k) })
			if err != nil {
				return nil, err
			}
			found = append(found, objects...)
		}
	}
	return found, ctx.Err() // a list may be incomplete
}

// listOwn returns the objects with a prefix, except those of other programs.
func listOwn(ctx context.Context, b storage.Bucket, prefix string, isOwn func(key string) bool) (found []storage.Object, _ error) {
	for obj, err := range b.List(ctx, prefix, "") {
		if err != nil {
			return nil, err
		}
		if isOwn(obj.Key) {
			found = append(found, obj)
		}
	}
	return found, ctx.Err()
}
