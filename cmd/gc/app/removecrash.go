// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/bytesize"
	"example.io/coredump/pkg/util/safetext"
)

const canRemain = `These can remain:
- the count and the stack of the crash, in the history of its namespace below _gc/history/
- the stack in Events of the pod, and in the log of the node handler
- the same secret in the dumps and logs of other crashes
- old versions of the objects, if the store has versioning or soft delete
- the parts of an interrupted upload, until --unfinished-upload-grace has passed
- backups, downloads, and a copy in the pod
If a secret has leaked, replace it.`

// storedColumns is a format of kubectl get. kubectl coredump list would show one row for a loop.
const storedColumns = "custom-columns=NAME:.metadata.name,LOG:.status.log,CORE:.status.core.state"

// crashName parses the values of --remove-crash.
func crashName(values []string) (storage.Key, error) {
	if len(values) > 1 {
		return storage.Key{}, fmt.Errorf("--remove-crash: has %d values, but gc removes one crash in a run", len(values))
	}
	namespace, name, ok := strings.Cut(values[0], "/")
	if !ok {
		return storage.Key{}, fmt.Errorf("--remove-crash %.400q: must be NAMESPACE/POD.CONTAINER.ID", values[0])
	}
	k, err := storage.ParseName(namespace, name)
	if err != nil {
		return k, fmt.Errorf("--remove-crash must be NAMESPACE/POD.CONTAINER.ID, with a name from kubectl coredump list: %w", err)
	}
	return k, nil
}

// removeCrash removes the crash that --remove-crash names, and sets the exit code. It returns an
// error if the command line is invalid. It applies no rule, and delivers no metrics.
func (a *App) removeCrash(ctx context.Context, opts *options, code *int) error {
	name, err := crashName(opts.removeCrash)
	if err != nil {
		return err
	}
	ctx, cancel := opts.withTimeout(ctx)
	defer cancel()
	bucket, err := a.OpenBucket(ctx, opts.store)
	if errors.Is(err, storage.ErrInvalid) {
		return fmt.Errorf("--store: %w", err)
	}
	if err == nil {
		*code, err = a.findAndRemove(ctx, bucket, name, opts.dryRun)
	}
	switch {
	case errors.Is(err, retention.ErrUnknownCrash):
		return fmt.Errorf("--remove-crash %s: %w. Nothing was removed", opts.removeCrash[0], err)
	case errors.Is(err, storage.ErrCorrupt):
		*code = exitIncomplete
		fmt.Fprintf(a.Err, "Failed to check the name of the crash: %s\nDelete that object with the tools of the store, and repeat the command.\n",
			safetext.Line(err.Error(), 1000))
	case err != nil:
		*code = failureCode(ctx)
		fmt.Fprintf(a.Err, "Failed to remove the crash: %s\nRepeat the command to remove the rest.\n", safetext.Line(err.Error(), 1000))
	}
	return nil
}

// findAndRemove removes a crash, and prints what can remain. Without an error, it returns the exit
// code.
func (a *App) findAndRemove(ctx context.Context, bucket storage.Bucket, name storage.Key, dryRun bool) (int, error) {
	crash, err := retention.FindCrash(ctx, bucket, name)
	if err != nil {
		return 0, err
	}
	if err := a.removeObjects(ctx, bucket, crash.Objects, dryRun); err != nil {
		return 0, err
	}
	if crash.OnlyRecord {
		fmt.Fprintln(a.Out, "This crash has no dump and no log. If the plugin has shown a log for it, that is from another crash.")
	}
	fmt.Fprintln(a.Out, canRemain)
	if !name.Unidentified() {
		fmt.Fprintf(a.Out, "To find the other crashes with a stored log or core, run:\n  kubectl get podcrashes -n %s -o %s\n",
			name.Namespace, storedColumns)
	}
	if crash.CorePending {
		fmt.Fprintln(a.Out, "The node has not uploaded the core yet, and can still do so. If the crash appears again, repeat the command.")
		return exitIncomplete, nil
	}
	return exitDone, nil
}

// removeObjects removes and prints one object after another, until one fails.
func (a *App) removeObjects(ctx context.Context, bucket storage.Bucket, objects []storage.Object, dryRun bool) error {
	for _, obj := range objects {
		verb := "Would remove"
		if !dryRun {
			if _, err := bucket.Delete(ctx, obj.Key); err != nil {
				return err
			}
			verb = "Removed"
		}
		fmt.Fprintf(a.Out, "%s %s (%s)\n", verb, obj.Key, bytesize.Phrase(obj.Size))
	}
	if dryRun {
		fmt.Fprintln(a.Out, "Dry run: nothing was removed.")
	}
	return nil
}
