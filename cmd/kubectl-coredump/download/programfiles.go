// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"cmp"
	"context"
	"debug/elf"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/debuginfod"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/stacktrace"
)

// parallelSearches is the number of files that are searched at the same time. The API server limits
// the concurrent downloads of a user.
const parallelSearches = 4

// muslLoaders contains the names by which programs load musl. Its Makefile installs them as links
// to libc.so (LDSO_PATHNAME). A core names the file, but a debugger searches for the link.
var muslLoaders = map[elf.Machine]string{elf.EM_X86_64: "ld-musl-x86_64.so.1", elf.EM_AARCH64: "ld-musl-aarch64.so.1"}

// ProgramFiles finds the executable and the libraries of a crashed process: on this machine, on
// debuginfod servers, and on the API server.
type ProgramFiles struct {
	*Downloader
	Dump *v1alpha1.CoreDump
	// Dir is a temporary directory that only the user can access. A debugger finds the files in the
	// directory links below it, which contains a link for each.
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
}

// NewProgramFiles creates the temporary directory for the files of a dump. The caller closes the
// result.
func (d *Downloader) NewProgramFiles(dump *v1alpha1.CoreDump) (*ProgramFiles, error) {
	dir, err := os.MkdirTemp("", "coredump-")
	if err != nil {
		return nil, err
	}
	p := &ProgramFiles{Downloader: d, Dump: dump, Dir: dir, Links: filepath.Join(dir, "files"),
		finder: debuginfod.FromEnvironment(), cache: programCache{dir: d.App.ProgramCache}, known: map[string]string{}}
	if err := os.Mkdir(p.Links, 0o700); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// AddSymbolPaths adds files and directories in which Collect searches first.
func (p *ProgramFiles) AddSymbolPaths(paths []string) error { return p.finder.AddPaths(paths) }

// Collect replaces the links by those for the modules of a process, and returns the opened files.
// Dump can change between calls, which then download only the files that differ.
func (p *ProgramFiles) Collect(ctx context.Context, info corefile.CrashInfo) (found []stacktrace.File) {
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
	p.cache.trim()
	p.Missing = nil
	_ = os.RemoveAll(p.Links)
	_ = os.Mkdir(p.Links, 0o700)
	for i, m := range modules {
		file, err := os.Open(paths[i])
		if err != nil {
			p.Missing = append(p.Missing, missingFile{m, cmp.Or(errs[i], err)})
			continue
		}
		if m.executable && p.Executable == "" {
			p.Executable = paths[i]
			p.searchAgain = m.BuildID == ""
		}
		p.known[m.id()] = paths[i]
		p.Opened = append(p.Opened, file)
		found = append(found, stacktrace.File{Address: m.Start, Content: file})
		p.link(ctx, m.Module, file)
	}
	for _, m := range p.Missing { // a debugger would use another file with the same name
		_ = os.Remove(below(p.Links, filepath.Base(m.Path)))
	}
	return found
}

// CollectFor is like Collect for the modules of a core. It also links each library under the name
// by which the process has loaded it: in conda-forge, libcblas.so.3 is a link to OpenBLAS.
func (p *ProgramFiles) CollectFor(ctx context.Context, core *corefile.Core) []stacktrace.File {
	found := p.Collect(ctx, core.CrashInfo())
	for name, path := range core.Libraries() {
		if target, err := os.Readlink(below(p.Links, path)); err == nil {
			p.linkPath(target, name)
		}
	}
	return found
}

// below returns a path of the process in a directory. The result cannot leave the directory.
func below(dir, path string) string { return filepath.Join(dir, filepath.Join("/", path)) }

// linkPath links a file under a path of the process, unless that has a link.
func (p *ProgramFiles) linkPath(target, path string) {
	path = below(p.Links, path)
	_ = os.MkdirAll(filepath.Dir(path), 0o700)
	_ = os.Symlink(target, path)
}

// link links a file under the names by which debuggers search for it: its path, its name, and the
// name that the linker wrote to the programs (DT_SONAME). It also links separate debug
// information.
func (p *ProgramFiles) link(ctx context.Context, m corefile.Module, file *os.File) {
	target, err := filepath.Abs(file.Name())
	if err != nil {
		return
	}
	p.linkPath(target, m.Path)
	_ = os.Symlink(target, filepath.Join(p.Links, filepath.Base(m.Path)))
	f, err := elf.NewFile(file)
	if err != nil {
		return
	}
	if names, err := f.DynString(elf.DT_SONAME); err == nil && len(names) > 0 {
		_ = os.Symlink(target, filepath.Join(p.Links, filepath.Base(names[0])))
	}
	if name := muslLoaders[f.Machine]; name != "" && filepath.Base(m.Path) == "libc.so" {
		_ = os.Symlink(target, filepath.Join(p.Links, name))
	}
	if len(m.BuildID) < 3 || f.Section(".debug_info") != nil {
		return
	}
	if shared := debuginfod.SharedID(p.linkDebugInfo(ctx, m.BuildID)); shared != "" {
		p.linkDebugInfo(ctx, shared)
	}
}

// linkDebugInfo links the debug information of a build ID from the symbol paths or a server, and
// returns its path, or "" if there is none.
func (p *ProgramFiles) linkDebugInfo(ctx context.Context, buildID string) string {
	_, path := p.finder.AddedFiles(buildID)
	if path == "" && len(p.finder.Servers) > 0 {
		path, _ = p.finder.Path(ctx, buildID, "debuginfo")
	}
	if path == "" {
		return ""
	}
	dir := filepath.Join(p.Links, ".build-id", buildID[:2])
	_ = os.MkdirAll(dir, 0o700)
	_ = os.Symlink(path, filepath.Join(dir, buildID[2:]+".debug"))
	return path
}

// Close closes the opened files and removes the temporary directory.
func (p *ProgramFiles) Close() {
	defer os.RemoveAll(p.Dir)
	for _, f := range p.Opened {
		_ = f.Close()
	}
}
