// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/debuginfod"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/stacktrace"
)

// parallelSearches is the number of files that are searched at the same time. The API server limits
// the concurrent downloads of a user.
const parallelSearches = 4

// ProgramFiles finds the executable and the libraries of a crashed process: on this machine, on
// debuginfod servers, and on the API server.
type ProgramFiles struct {
	*Downloader
	Dump *v1alpha1.CoreDump
	// Dir is a temporary directory that only the user can access. A debugger finds the files in the
	// directory links below it, which contains a link or a copy for each.
	Dir, Links string
	// Executable is the path from the command line or, after Collect, of the executable that was
	// found. It can be "".
	Executable string
	Sysroot    string
	finder     *debuginfod.Finder
	cache      programCache
	Opened     []*os.File
	Missing    []missingFile // by the last Collect
	warned     string        // the last warnings
	// known contains the paths that Collect has found, by build ID or digest.
	known map[string]string
	// searchAgain is true if Collect has found an Executable without a build ID. The next call
	// must not reuse it, because another dump can come from another program.
	searchAgain bool
	// ForSharing is true if the files are saved for others. Those of Sysroot are then checked too.
	ForSharing bool
	// hasSymbolPaths is true if addSymbolPaths has added a path.
	hasSymbolPaths bool
	// These are results of the last Collect.
	layout       layout
	withoutLines []strippedFile
	unchecked    []module // found in Sysroot, without a build ID or a digest
	spaceErr     error    // the first lack of space that has left a file out
}

// NewProgramFiles creates the temporary directory for the files of a dump. The caller closes the
// result.
func (d *Downloader) NewProgramFiles(dump *v1alpha1.CoreDump) (*ProgramFiles, error) {
	dir, err := os.MkdirTemp("", "coredump-")
	if err != nil {
		return nil, err
	}
	p := &ProgramFiles{Downloader: d, Dump: dump, Dir: dir, Links: filepath.Join(dir, "files"),
		finder: d.NewFinder(), cache: programCache{dir: d.App.ProgramCache}, known: map[string]string{}}
	if err := os.Mkdir(p.Links, 0o700); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// addSymbolPaths adds files and directories in which Collect searches first.
func (p *ProgramFiles) addSymbolPaths(paths []string) error {
	p.hasSymbolPaths = p.hasSymbolPaths || len(paths) > 0
	return p.finder.AddPaths(paths)
}

// Collect replaces the links by those for the modules of a process, and returns the opened files.
// Dump can change between calls, which then download only the files that differ.
func (p *ProgramFiles) Collect(ctx context.Context, info corefile.CrashInfo) []stacktrace.File {
	return p.collect(ctx, info, nil)
}

// CollectFor is like Collect for the modules of a core. It also links each library under the name
// by which the process has loaded it: in conda-forge, libcblas.so.3 is a link to OpenBLAS.
func (p *ProgramFiles) CollectFor(ctx context.Context, core *corefile.Core) []stacktrace.File {
	return p.collect(ctx, core.CrashInfo(), core.Libraries())
}

// CollectForFile is like CollectFor for a downloaded core. It reports whether that can be read.
func (p *ProgramFiles) CollectForFile(ctx context.Context, path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return false
	}
	core, err := corefile.Open(f, info.Size())
	if err == nil {
		p.CollectFor(ctx, core)
	}
	return err == nil
}

// CollectExecutable is like Collect for only the executable, which the record of the dump names.
func (p *ProgramFiles) CollectExecutable(ctx context.Context) {
	m := corefile.Module{Path: p.Dump.Spec.Process.Executable}
	if s := p.Dump.Status.Summary; s != nil {
		m.BuildID = s.BuildID
	}
	p.Collect(ctx, corefile.CrashInfo{Executable: m.Path, Modules: []corefile.Module{m}})
}

func (p *ProgramFiles) collect(ctx context.Context, info corefile.CrashInfo, loaded map[string]string) []stacktrace.File {
	defer p.cache.trim()
	found, opened := p.openModules(ctx, info)
	p.layout = p.arrange(ctx, info, found, loaded)
	if p.ForSharing { // SavePrograms copies the files from their sources
		return opened
	}
	if err := p.layout.link(p.Links); err != nil {
		fmt.Fprintf(p.App.ErrOut, "warning: the debugger can lack libraries, because they cannot be linked or copied to %s: %s\n", p.Links, cli.Message(err))
	}
	return opened
}

// openModules finds and opens the modules of a process, without their debug files. The caller trims
// the cache.
func (p *ProgramFiles) openModules(ctx context.Context, info corefile.CrashInfo) (found []foundFile, opened []stacktrace.File) {
	if p.searchAgain {
		p.Executable = ""
	}
	modules := p.identify(ctx, info)
	paths := make([]string, len(modules))
	errs := make([]error, len(modules))
	meter := &fetch.Meter{}
	stop := p.App.ShowProgress("Downloading the executable and the libraries of the process", meter)
	var searches errgroup.Group
	searches.SetLimit(parallelSearches)
	for i, m := range modules {
		searches.Go(func() error {
			paths[i], errs[i] = p.find(ctx, m, meter)
			return nil
		})
	}
	_ = searches.Wait()
	stop()
	p.Missing = nil
	p.unchecked = nil
	p.spaceErr = nil
	for i, m := range modules {
		if m.id() != "" && !m.executable { // a process can name one file in many ways
			paths[i] = cmp.Or(p.known[m.id()], paths[i])
		}
		file, err := os.Open(paths[i])
		if err != nil {
			p.Missing = append(p.Missing, missingFile{m, cmp.Or(errs[i], err)})
			p.noteLackOfSpace(errs[i])
			continue
		}
		if m.id() == "" && paths[i] != p.Executable {
			p.unchecked = append(p.unchecked, m)
		}
		if m.executable && p.Executable == "" {
			p.Executable = paths[i]
			p.searchAgain = m.BuildID == ""
		}
		p.known[m.id()] = paths[i]
		p.Opened = append(p.Opened, file)
		opened = append(opened, stacktrace.File{Address: m.Start, Content: file})
		found = append(found, foundFile{m, paths[i]})
	}
	return found, opened
}

// noteLackOfSpace saves the error for which a file is left out, if it is the first lack of space.
func (p *ProgramFiles) noteLackOfSpace(err error) {
	if cli.LacksSpace(err) {
		p.spaceErr = cmp.Or(p.spaceErr, err)
	}
}

// Close closes the opened files and removes the temporary directory.
func (p *ProgramFiles) Close() {
	defer os.RemoveAll(p.Dir)
	for _, f := range p.Opened {
		_ = f.Close()
	}
}
