// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/minimalcore"
	"example.io/coredump/pkg/util/bytesize"
)

// toMinimalFile writes the parts of a core that stack traces need to a file in a directory, and
// returns its path. It never replaces a file.
func (d *Downloader) toMinimalFile(ctx context.Context, dump *v1alpha1.CoreDump, dir string) (path string, err error) {
	name, _, err := fileName(dump)
	if err != nil {
		return "", err
	}
	r, err := d.OpenRemote(ctx, dump, &fetch.Meter{})
	if errors.Is(err, ErrNeedsFile) {
		return "", fmt.Errorf("--minimal is not possible: %w", err)
	}
	if err != nil {
		return "", err
	}
	files, err := d.NewProgramFiles(dump)
	if err != nil {
		return "", err
	}
	defer files.Close()
	pages, err := minimalcore.Select(r, dump.Status.Size, func(core *corefile.Core) []stacktrace.File {
		return files.Collect(ctx, core.CrashInfo())
	})
	if err != nil {
		return "", d.Explain(ctx, fmt.Errorf("select the memory for stack traces: %w", err), "", false)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	path = filepath.Join(dir, name+".minimal.core")
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	err = minimalcore.Write(f, r, dump.Status.Size, pages)
	info, statErr := f.Stat()
	if err = errors.Join(err, statErr, f.Close()); err != nil {
		return "", errors.Join(d.Explain(ctx, err, "", false), os.Remove(path))
	}
	fmt.Fprintf(d.App.ErrOut, "%s: %s of %s\nwarning: the stacks in this file can contain secrets, such as passwords\n",
		dump.Name, bytesize.Format(info.Size()), bytesize.Format(dump.Status.Size))
	return path, nil
}
