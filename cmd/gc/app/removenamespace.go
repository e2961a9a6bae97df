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
)

const canRemainOfNamespace = `These can remain:
- crashes that nodes upload later, so repeat the command an hour after the namespace's deletion
- the parts of an interrupted upload, until --unfinished-upload-grace has passed
- unidentified dumps below _unknown/, and stacks in the logs of the node handlers
- old versions of the objects, backups and downloads`

// removeNamespaces removes the values of --remove-namespace; see eachNamespace.
func (a *App) removeNamespaces(ctx context.Context, opts *options, code *int) error {
	var p problems
	holds := opts.holds(&p)
	if err := errors.Join(p.errors...); err != nil { // the file can have a hold that no run has saved
		return err
	}
	removed := false
	err := a.eachNamespace(ctx, opts, "--remove-namespace", opts.removeNamespace, code, func(ctx context.Context, t *target) error {
		if err := checkHold(ctx, t.bucket, holds, t.name); err != nil {
			return err
		}
		removed = true
		pending, err := a.removeData(ctx, t, opts.dryRun)
		if err != nil {
			return err
		}
		return t.checkRemoved(pending)
	})
	if removed {
		fmt.Fprintln(a.Out, canRemainOfNamespace)
	}
	return err
}

// removeData removes and prints the objects of t.uid, and returns the number of pending cores.
func (a *App) removeData(ctx context.Context, t *target, dryRun bool) (pending int, _ error) {
	objects := 0
	for batch, err := range t.data.Batches(ctx, t.uid) {
		if err != nil {
			return 0, err
		}
		for _, name := range batch.Pending { // printed first, because a repeated run no longer finds the record
			fmt.Fprintf(a.Out, "The node has not uploaded the core of %s/%s yet, and can still do so.\n", t.name, name)
		}
		if err := a.removeBatch(ctx, t, batch, dryRun); err != nil {
			return 0, err
		}
		objects += len(batch.Keys)
		pending += len(batch.Pending)
	}
	fmt.Fprintf(a.Out, "%s the data of %s (objects: %d, dumps: %d).\n", removalVerb(dryRun), t, objects, t.data.Dumps(t.uid))
	return pending, nil
}

func (a *App) removeBatch(ctx context.Context, t *target, batch retention.Batch, dryRun bool) error {
	if !dryRun {
		if _, err := t.bucket.Delete(ctx, batch.Keys...); err != nil {
			return err
		}
	}
	for _, key := range batch.Keys {
		fmt.Fprintln(a.Out, removalVerb(dryRun), key)
	}
	return nil
}

// checkRemoved returns a valueError if the store has, or can get, other data of the same tenant.
func (t *target) checkRemoved(pending int) error {
	var left []string
	if n := t.data.Dumps(""); n > 0 {
		left = append(left, fmt.Sprintf("dumps or cores without a UID below %s/ (%d)", t.name, n))
	}
	for _, uid := range t.linked(t.uid) {
		if t.data.Has(uid) && !slices.Contains(t.named, uid) {
			left = append(left, fmt.Sprintf("%s/%s, which a restore has linked to it", t.name, uid))
		}
	}
	if pending > 0 {
		left = append(left, fmt.Sprintf("cores that wait on nodes (%d)", pending))
	}
	if len(left) > 0 {
		return valueError("data stays that can be the same tenant's: " + strings.Join(left, "; "))
	}
	return nil
}
