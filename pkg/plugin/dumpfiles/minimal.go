// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/minimalcore"
	"example.io/coredump/pkg/util/bytesize"
)

// ToMinimalFile writes the parts of a core that stack traces need to a file in a directory, and
// returns its path. It never replaces a file. If the programs are copied, it keeps the file of an
// earlier run, so that a further run can add missing programs.
func (p *ProgramFiles) ToMinimalFile(ctx context.Context, dir string) (string, error) {
	name, _, err := fileName(p.Dump)
	if err != nil {
		return "", err
	}
	name += ".minimal.core"
	path := filepath.Join(dir, name)
	if info, err := os.Lstat(path); err == nil {
		if p.ForSharing && info.Mode().IsRegular() {
			return path, nil
		}
		return "", fmt.Errorf("create %s: file exists", path)
	}
	r, err := p.OpenRemote(ctx, p.Dump, &fetch.Meter{})
	if errors.Is(err, ErrNeedsFile) {
		return "", fmt.Errorf("--minimal is not possible: %w", err)
	}
	if err != nil {
		return "", err
	}
	pages, err := minimalcore.Select(r, p.Dump.Status.Size, func(core *corefile.Core) []stacktrace.File {
		defer p.cache.trim()
		_, opened := p.openModules(ctx, core.CrashInfo())
		return opened
	})
	if err != nil {
		return "", p.Explain(ctx, fmt.Errorf("select the memory for stack traces: %w", err), "", false)
	}
	root, err := openDirectory(dir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	err = fetch.Create(root, name, func(f *os.File) error { return minimalcore.Write(f, r, p.Dump.Status.Size, pages) })
	if err != nil {
		return "", p.Explain(ctx, err, dir, false)
	}
	info, err := root.Stat(name)
	if err != nil {
		return "", err
	}
	fmt.Fprintf(p.App.ErrOut, "%s: %s of %s\nwarning: the stacks in this file can contain secrets, such as passwords\n",
		p.Dump.Name, bytesize.Format(info.Size()), bytesize.Format(p.Dump.Status.Size))
	return path, nil
}
