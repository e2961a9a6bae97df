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
- other crashes of the same program, whose dumps and logs can contain the same secret
- old versions of the objects, if the store has versioning or soft delete
- the parts of an interrupted upload, until --unfinished-upload-grace has passed
- backups, downloads, and a copy in the pod
If a secret has leaked, replace it.`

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

// removeCrash removes the crash that --remove-crash names, prints the result, and sets the exit
// code. It returns an error if the command line is invalid. It applies no rule and delivers no
// metrics, so it does not count as a run of the CronJob.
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
	var crash *retention.NamedCrash
	if err == nil {
		crash, err = retention.FindCrash(ctx, bucket, name)
	}
	if errors.Is(err, retention.ErrUnknownCrash) {
		return fmt.Errorf("--remove-crash %s: %w. Nothing was removed", opts.removeCrash[0], err)
	}
	if err == nil {
		err = a.removeObjects(ctx, bucket, crash.Objects, opts.dryRun)
	}
	switch {
	case err != nil:
		*code = failureCode(ctx)
		fmt.Fprintf(a.Err, "Failed to remove the crash: %s\nRepeat the command to remove the rest.\n", safetext.Line(err.Error(), 1000))
	case crash.CorePending:
		*code = exitIncomplete
		fmt.Fprintln(a.Out, "The node has not uploaded the core yet, and can still do so. If the crash appears again, repeat the command.")
		fallthrough
	default:
		fmt.Fprintln(a.Out, canRemain)
	}
	return nil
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
