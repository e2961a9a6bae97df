// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/util/safetext"
)

// valueError is an error that concerns only one value of a flag, so gc continues with the others.
type valueError string

func (e valueError) Error() string { return string(e) }

// namespaceID is a value of --restore-namespace or --remove-namespace.
type namespaceID struct{ name, uid string }

func (id namespaceID) String() string { return id.name + "/" + id.uid }

// namespaceIDs parses the values of a flag, and omits repeated ones.
func namespaceIDs(flag string, values []string) (ids []namespaceID, _ error) {
	for _, list := range values {
		for value := range strings.SplitSeq(strings.TrimSuffix(strings.TrimSpace(list), ","), ",") {
			name, uid, _ := strings.Cut(strings.TrimSpace(value), "/")
			if !storage.ValidNamespace(name) || !storage.ValidUID(uid) {
				return nil, fmt.Errorf("%s %.200q: must be NAME/UID of a namespace, as in the field data of gc's log", flag, value)
			}
			if id := (namespaceID{name, uid}); !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	return ids, nil
}

// target is a namespaceID with its data.
type target struct {
	namespaceID
	bucket storage.Bucket
	// data is that of all namespaces with the name.
	data   *retention.NamedData
	grants storage.Grants
	// named contains the UIDs of all values of the command that have this name and any data.
	named []string
}

// linked returns the sorted UIDs that a restore links to a UID of the name, in either direction.
func (t *target) linked(uid string) []string {
	uids := slices.Collect(t.grants.Inherited(t.name, uid).All())
	for _, g := range t.grants.Of(t.name, uid) {
		uids = append(uids, g.HeirUID)
	}
	slices.Sort(uids)
	return slices.Compact(uids)
}

// hasData reports whether a UID of the name has objects, or a linked one has. The history of an
// heir contains the crashes of the earlier UID.
func (t *target) hasData(uid string) bool {
	return t.data.Has(uid) || slices.ContainsFunc(t.linked(uid), t.data.Has)
}

// eachNamespace calls do for each value of a flag that has data, and sets the exit code. It
// continues after a valueError. It returns an error if the command line is invalid. It applies no
// rule, and delivers no metrics.
func (a *App) eachNamespace(
	ctx context.Context, opts *options, flag string, values []string, code *int, do func(context.Context, *target) error,
) error {
	ids, err := namespaceIDs(flag, values)
	if err != nil {
		return err
	}
	ctx, cancel := opts.withTimeout(ctx)
	defer cancel()
	bucket, err := a.OpenBucket(ctx, opts.store)
	if errors.Is(err, storage.ErrInvalid) {
		return fmt.Errorf("--store: %w", err)
	}
	var grants storage.Grants
	if err == nil {
		grants, err = storage.ReadGrants(ctx, bucket)
	}
	empty := 0
	for i := 0; i < len(ids) && err == nil; i++ {
		t := &target{namespaceID: ids[i], bucket: bucket, grants: grants}
		if t.data, err = retention.FindNamespace(ctx, bucket, t.name); err != nil {
			break
		}
		if !t.hasData(t.uid) {
			empty++
			fmt.Fprintf(a.Err, "Skipped %s: it has no data.\n", t)
			continue
		}
		for _, id := range ids {
			if id.name == t.name && t.hasData(id.uid) {
				t.named = append(t.named, id.uid)
			}
		}
		err = do(ctx, t)
		if _, refused := errors.AsType[valueError](err); refused {
			fmt.Fprintf(a.Err, "%s: %s.\n", t, safetext.Line(err.Error(), 1000))
			*code, err = exitIncomplete, nil
		}
	}
	switch {
	case err != nil:
		*code = failureCode(ctx)
		fmt.Fprintf(a.Err, "Failed to finish: %s\nRepeat the command.\n", safetext.Line(err.Error(), 1000))
	case empty == len(ids):
		*code = exitIncomplete
	case opts.dryRun:
		fmt.Fprintln(a.Out, "Dry run: nothing was changed.")
	default:
		_ = journal.Clear(ctx, bucket) // watches then follow earlier
	}
	return nil
}
