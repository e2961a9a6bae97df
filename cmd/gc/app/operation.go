// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/component-base/logs"
	logsapi "k8s.io/component-base/logs/api/v1"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/gcresult"
)

// operation is what one run of gc does.
type operation interface {
	// perform returns an error if it ends early. After an invalidError, nothing has changed.
	perform(context.Context, storage.Bucket) error
	// finish reports the end. err is any other error of perform, or that of opening the bucket.
	finish(ctx context.Context, err error) outcome
}

// outcome is the result of a run, with its exit code.
type outcome struct {
	gcresult.Result
	code int
}

// invalidError means that the command line does not suit the content of the store.
type invalidError struct{ error }

// operations contains the constructors of the operations besides a prune, by their flags. They add
// what is wrong with the options to the problems.
var operations = map[string]func(*App, *options, *problems) operation{
	"list":              newListing,
	"hold":              newHolding,
	"release":           newRelease,
	"remove-crash":      newRemoval,
	"remove-namespace":  newErasure,
	"restore-namespace": newRestore,
	"restore-cluster":   newClusterRestore,
}

// label returns a flag together with the command of the kubectl plugin that passes it.
func label(flag string) string {
	command := map[string]string{
		"remove-crash":       "delete",
		"remove-namespace":   "erase",
		"restore-namespace":  "restore",
		"restore-cluster":    "restore --from-cluster",
		"exclude-namespaces": "restore --from-cluster",
	}[flag]
	return fmt.Sprintf("kubectl coredump admin %s (gc --%s)", cmp.Or(command, flag), flag)
}

// confirmedPrune names the ways to confirm a prune.
const confirmedPrune = "kubectl coredump admin prune (gc --dry-run, and then --confirm)"

// execute performs the operation that the flags select. It returns an error if they are invalid.
func (a *App) execute(ctx context.Context, opts *options, flags *pflag.FlagSet, args []string) (outcome, error) {
	if opts.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, opts.timeout)
		defer cancel()
	}
	var p problems
	op := a.newOperation(opts, flags, &p)
	if len(args) > 0 {
		p.add("unexpected argument %q: gc has only flags", args[0])
	}
	bucket, err := a.OpenBucket(ctx, opts.store)
	if errors.Is(err, storage.ErrInvalid) {
		p.add("--store: %w", err)
	}
	if err := errors.Join(p.errors...); err != nil {
		return outcome{}, err
	}
	if err := logsapi.ValidateAndApply(opts.logs, nil); err != nil {
		return outcome{}, err
	}
	defer logs.FlushLogs()
	for _, warning := range p.warnings {
		klog.FromContext(ctx).Info("[coredump] Found a setting that may be a mistake", "reason", warning)
	}
	if err == nil {
		err = op.perform(ctx, bucket)
	}
	if errors.Is(err, retention.ErrWrongCode) {
		err = invalidError{fmt.Errorf("--confirm=%s: %w; repeat the command with --dry-run", opts.confirm, err)}
	}
	if _, invalid := errors.AsType[invalidError](err); invalid { // the help would not explain it
		message := err.Error() + ". Nothing was changed."
		fmt.Fprintln(a.Err, message)
		return outcome{gcresult.Result{Message: message}, exitUsage}, nil
	}
	return op.finish(ctx, err), nil
}

// newOperation returns the operation that the flags select. It is nil after an error in p.
func (a *App) newOperation(opts *options, flags *pflag.FlagSet, p *problems) operation {
	var selected []string
	flags.Visit(func(f *pflag.Flag) {
		if operations[f.Name] != nil && (f.Name != "list" || opts.list) {
			selected = append(selected, f.Name)
		}
	})
	if flags.Changed("confirm") {
		opts.confirm = p.code(opts.confirm)
		if len(selected) == 1 && !strings.HasPrefix(selected[0], "restore-") {
			p.add("--confirm: %s has no code; only a prune and a restore have one", label(selected[0]))
		}
	}
	if flags.Changed("exclude-namespaces") && !slices.Contains(selected, "restore-cluster") {
		p.add("--exclude-namespaces: applies only to %s", label("restore-cluster"))
	}
	switch len(selected) {
	case 0:
		if opts.policyFile == "" && flags.Changed("config") {
			p.warn("--config is empty, so the flags apply to all namespaces; if that is intended, remove it")
		}
		return newPrune(a, opts, opts.policy(p))
	case 1:
		return operations[selected[0]](a, opts, p)
	}
	p.add("a run has one operation, but the flags select %s and %s", label(selected[0]), label(selected[1]))
	return nil
}

// confirmation returns the confirmation of this run.
func (a *App) confirmation(opts *options) retention.Confirmation {
	return retention.Confirmation{Store: opts.store, Now: a.Now(), Code: opts.confirm}
}

func printCode(to io.Writer, code string) { fmt.Fprintf(to, "To confirm, pass --confirm=%s.\n", code) }

// failureCode returns the exit code after an error that has ended the work early.
func failureCode(ctx context.Context) int {
	if ctx.Err() != nil {
		return exitStopped
	}
	return exitUnavailable
}

// isInPod reports whether gc runs in a container of Kubernetes.
func (a *App) isInPod() bool {
	_, err := os.Stat(a.TerminationLog)
	return err == nil
}

// writeResult writes the result to the file for --result-file. A failure changes no exit code.
func (a *App) writeResult(file string, result gcresult.Result) {
	if file == "" {
		if !a.isInPod() {
			return
		}
		file = a.TerminationLog
	}
	if err := os.WriteFile(file, result.Encode(), 0o600); err != nil {
		fmt.Fprintf(a.Err, "Failed to write the result: %v\n", err)
	}
}
