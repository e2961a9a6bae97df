// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/bytesize"
	"example.io/coredump/pkg/util/words"
)

const canRemain = `These can remain:
- the count and the stack, in the history below _gc/history/, if gc has run since the crash
- the stack in Events of the pod, and in the log of the node handler
- a heap dump of the crash, unless you have named it too
- the stored programs (executables and libraries) below _modules/, which other crashes can share
- the same secret in the dumps and logs of other crashes
- old versions of the objects, if the store has versioning or soft delete
- the parts of an interrupted upload, until --unfinished-upload-grace has passed
- backups, downloads, and a copy in the pod
If a secret has leaked, replace it.`

// storedColumns is a format of kubectl get. kubectl coredump list would show one row for a loop.
const storedColumns = "custom-columns=NAME:.metadata.name,LOG:.status.log,CORE:.status.core.state"

// removal is the operation --remove-crash.
type removal struct {
	adminOperation
	names []storage.Key
	// configured contains the holds of --config, which no run may have saved yet.
	configured map[string]bool

	// removed counts the removed crashes, and onlyRecords those of them without a dump or a log.
	removed, onlyRecords int
	// namespaces contains the namespaces of the removed crashes, except for unidentified ones.
	namespaces map[string]bool
	// unknown has an error for each unknown name.
	unknown []error
}

func newRemoval(a *App, opts *options, p *problems) operation {
	return &removal{
		App: a, options: opts, names: p.crashNames(opts.removeCrash), configured: opts.configuredHolds(p),
		namespaces: map[string]bool{},
	}
}

// perform removes the crashes. It returns an invalidError if a namespace has a hold, or if all
// names are unknown.
func (r *removal) perform(ctx context.Context, bucket storage.Bucket) error {
	saved, err := retention.ReadHolds(ctx, bucket)
	if err != nil {
		return err
	}
	for _, k := range r.names {
		if err := saved.Check(k.Namespace, r.configured); err != nil {
			return invalidError{fmt.Errorf("%s: %w", label("remove-crash"), holdAdvice(k.Namespace, err))}
		}
	}
	for _, k := range r.names {
		if err := r.removeCrash(ctx, bucket, k); err != nil {
			return err
		}
	}
	if len(r.unknown) == len(r.names) {
		return invalidError{fmt.Errorf("%s: %w", label("remove-crash"), errors.Join(r.unknown...))}
	}
	r.printRest()
	if r.removed > 0 {
		r.addChange("%s %d of %s, %d of them with a dump or a log.",
			r.tense("Would remove", "Removed"), r.removed, words.Count(len(r.names), "crash"), r.removed-r.onlyRecords)
	}
	return nil
}

// removeCrash removes and prints one object of a crash after another. It returns an error only if
// a request fails, because an unknown name or a damaged record must not keep the other crashes.
func (r *removal) removeCrash(ctx context.Context, bucket storage.Bucket, k storage.Key) error {
	name := k.Namespace + "/" + k.Name()
	crash, err := retention.FindCrash(ctx, bucket, k)
	switch {
	case errors.Is(err, retention.ErrUnknownCrash):
		r.unknown = append(r.unknown, fmt.Errorf("%s: %w", name, err))
		return nil
	case errors.Is(err, storage.ErrCorrupt):
		r.reportProblem("Failed to check the name %s: %v. Delete that object with the tools of the store, and repeat the command.", name, err)
		return nil
	case err != nil:
		return err
	case crash.CorePending: // printed first, because a repeated run no longer finds the record
		r.reportProblem("The node has not uploaded the core yet, and can still do so. If %s appears again, repeat the command.", name)
	}
	for _, obj := range crash.Objects {
		if !r.dryRun {
			if _, err := bucket.Delete(ctx, obj.Key); err != nil {
				return err
			}
		}
		fmt.Fprintf(r.Out, "%s %s (%s)\n", r.tense("Would remove", "Removed"), obj.Key, bytesize.Phrase(obj.Size))
	}
	r.removed++
	if crash.OnlyRecord {
		r.onlyRecords++
	}
	if !k.Unidentified() {
		r.namespaces[k.Namespace] = true
	}
	return nil
}

// printRest prints the unknown names, and what can remain.
func (r *removal) printRest() {
	for _, err := range r.unknown {
		fmt.Fprintf(r.Err, "Skipped %v\n", err)
	}
	if len(r.names) == 1 && r.onlyRecords > 0 {
		fmt.Fprintln(r.Out, "This crash has no dump and no log. If the plugin has shown a log for it, that is from another crash.")
	}
	if r.removed > 0 {
		fmt.Fprintln(r.Out, canRemain)
	}
	for _, namespace := range slices.Sorted(maps.Keys(r.namespaces)) {
		fmt.Fprintf(r.Out, "To find the other crashes with a stored log or core, run:\n  kubectl get podcrashes -n %s -o %s\n",
			namespace, storedColumns)
	}
}
