// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"
	"strings"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/words"
)

const canRemainOfNamespace = `These can remain:
- crashes that nodes upload later, so repeat the command an hour after the namespace's deletion
- the parts of an interrupted upload, until --unfinished-upload-grace has passed
- unidentified dumps below _unknown/, and stacks in the logs of the node handlers
- old versions of the objects, backups and downloads`

// erasure is the operation --remove-namespace.
type erasure struct {
	adminOperation
	ids []retention.NamespaceID
	// configured contains the holds of --config, which no run may have saved yet.
	configured map[string]bool

	// erased and dumps count the namespaces and dumps so far.
	erased, dumps int
	// others describes the other UIDs of their names.
	others []string
}

func newErasure(a *App, opts *options, p *problems) operation {
	return &erasure{
		App: a, options: opts,
		ids: p.namespaceIDs("remove-namespace", opts.removeNamespace), configured: opts.configuredHolds(p),
	}
}

func (e *erasure) perform(ctx context.Context, bucket storage.Bucket) error {
	err := e.forEachName(ctx, bucket, e.ids, func(data *retention.NamespaceData) error {
		before := e.erased
		for _, uid := range data.Requested {
			if err := e.erase(ctx, bucket, data, uid); err != nil {
				return err
			}
		}
		if e.erased > before || len(data.Requested) == 0 {
			for _, uid := range data.OtherUIDs() {
				e.others = append(e.others, fmt.Sprintf("%s/%s (dumps: %d)", data.Name, uid, data.Dumps(uid)))
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if e.erased > 0 {
		fmt.Fprintln(e.Out, canRemainOfNamespace)
		e.addChange("%s the data of %s, with %s.", e.tense("Would remove", "Removed"), words.Count(e.erased, "namespace"), words.Count(e.dumps, "dump"))
		e.notifyWatches(ctx, bucket)
	}
	for _, other := range e.others {
		fmt.Fprintf(e.Out, "Another namespace with that name keeps its data: %s.\n", other)
	}
	if len(e.others) > 0 {
		e.addMessage("Data of %s with the same name stays.", words.Count(len(e.others), "other UID"))
	}
	return nil
}

// erase removes and prints the objects of a UID, unless its name has a hold now.
func (e *erasure) erase(ctx context.Context, bucket storage.Bucket, data *retention.NamespaceData, uid string) error {
	id := retention.NamespaceID{Name: data.Name, UID: uid}
	saved, err := retention.ReadHolds(ctx, bucket)
	if err != nil {
		return err
	}
	if err := saved.Check(id.Name, e.configured); err != nil {
		e.reportProblem("%s is not erased, because %v.", id, holdAdvice(id.Name, err))
		return nil
	}
	verb := e.tense("Would remove", "Removed")
	objects, pending := 0, 0
	for batch, err := range data.Batches(ctx, uid) {
		if err != nil {
			return err
		}
		for _, name := range batch.Pending { // printed first, because a repeated run no longer finds the record
			fmt.Fprintf(e.Out, "The node has not uploaded the core of %s/%s yet, and can still do so.\n", id.Name, name)
		}
		if !e.dryRun {
			if _, err := bucket.Delete(ctx, batch.Keys...); err != nil {
				return err
			}
		}
		for _, key := range batch.Keys {
			fmt.Fprintln(e.Out, verb, key)
		}
		objects += len(batch.Keys)
		pending += len(batch.Pending)
	}
	fmt.Fprintf(e.Out, "%s the data of %s (objects: %d, dumps: %d).\n", verb, id, objects, data.Dumps(uid))
	e.erased++
	e.dumps += data.Dumps(uid)
	if left := data.Remains(uid, pending); len(left) > 0 {
		e.reportProblem("%s: data stays that can be the same tenant's: %s.", id, strings.Join(left, "; "))
	}
	return nil
}
