// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package symbolize adds the functions and lines of stripped programs to crashes and crash groups,
// for all commands that show stacks. A command adds Flags, and opens a Resolver with them.
package symbolize

import (
	"context"
	"io"
	"os"
	"sync"

	"github.com/spf13/pflag"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/debuginfod"
	"example.io/coredump/pkg/stacktrace"
)

// PathHelp describes the flag --symbol-path.
const PathHelp = "executable, library or debug file, or a directory that contains such files at any depth; " +
	"files are found by their build IDs; can be repeated"

// Flags are the flags that select debug information.
type Flags struct {
	// Decisive is true if the command decides by the symbols. It then waits for servers as with
	// --symbols.
	Decisive bool

	all   bool
	paths []string
	set   *pflag.FlagSet
}

// Add adds the flags to those of a command.
func (f *Flags) Add(set *pflag.FlagSet) {
	f.set = set
	impatience := ", and must first answer within 5 seconds"
	if f.Decisive {
		impatience = ""
	}
	set.BoolVar(&f.all, "symbols", false, "find missing functions and lines in /usr/lib/debug and on the servers in $DEBUGINFOD_URLS. "+
		"By default, the servers are only used if the crashed function has no name"+impatience+"; "+
		"--symbols=false never uses them. "+
		"DEBUGINFOD_TIMEOUT, DEBUGINFOD_HEADERS_FILE and DEBUGINFOD_CACHE_PATH work as for debuginfod-find")
	set.StringSliceVar(&f.paths, "symbol-path", nil, PathHelp+"; also searches where --symbols does")
}

// Resolver adds symbols to stacks. It is safe for concurrent use. A nil Resolver adds none.
type Resolver struct {
	finder *debuginfod.Finder
	// all is false if only the stacks of crashes without the name of the function get symbols.
	all      bool
	warnings io.Writer

	mu        sync.Mutex
	modules   map[string]*module                // by build ID; nil if there is no debug information
	opened    map[string]io.Closer              // by build ID or path
	reasons   map[string]error                  // by build ID, for the modules that are nil
	failures  []failure                         // for the next warning
	explained map[string]bool                   // by the name of each failure: whether it had a reason
	keys      map[string]v1alpha1.CrashGroupKey // by namespace and name of the group
}

// module is a file with debug information, and the frames that were found at its addresses.
type module struct {
	*stacktrace.Module
	frames map[uint64][]stacktrace.Frame
}

// Open returns a Resolver, or nil without flags and DEBUGINFOD_URLS. The caller closes it.
// output is the format in which the command prints API objects, or "": only a flag changes these.
func (f *Flags) Open(warnings io.Writer, output string) (*Resolver, error) {
	finder := debuginfod.FromEnvironment(&debuginfod.Waits{}, warnings)
	finder.Impatient = !f.all && !f.Decisive
	requested := f.all || len(f.paths) > 0
	if !requested && (f.set.Changed("symbols") || len(finder.Servers) == 0 || output != "" && output != "wide") {
		return nil, nil
	}
	return newResolver(finder, f.paths, requested, warnings)
}

// OpenPaths returns a Resolver that only adds symbols if the function with the bug has no name. It
// prints no warnings. It adds paths, which are like those of --symbol-path, to the finder. The
// caller closes the Resolver.
func OpenPaths(finder *debuginfod.Finder, paths []string) (*Resolver, error) {
	return newResolver(finder, paths, false, io.Discard)
}

func newResolver(finder *debuginfod.Finder, paths []string, all bool, warnings io.Writer) (*Resolver, error) {
	if err := finder.AddPaths(paths); err != nil {
		return nil, cli.Usagef("--symbol-path: %v", err)
	}
	return &Resolver{
		finder: finder, all: all, warnings: warnings, modules: map[string]*module{}, opened: map[string]io.Closer{},
		reasons: map[string]error{}, explained: map[string]bool{}, keys: map[string]v1alpha1.CrashGroupKey{},
	}, nil
}

// Close calls Warn, and closes the files with debug information.
func (r *Resolver) Close() {
	if r == nil {
		return
	}
	r.Warn()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.opened {
		_ = c.Close()
	}
}

// module returns the debug information of a build ID, or nil. The caller holds mu.
func (r *Resolver) module(ctx context.Context, buildID string) *module {
	if m, searched := r.modules[buildID]; searched {
		return m
	}
	file, closer, err := r.finder.Find(ctx, buildID)
	switch {
	case err == nil:
		r.opened[buildID] = closer
		r.modules[buildID] = &module{file, map[uint64][]stacktrace.Frame{}}
		if r.finder.Added(buildID, file.Path) { // files from servers must not name local ones
			file.DebugFile = r.openLocal
		}
	case ctx.Err() == nil:
		r.reasons[buildID] = err
		r.modules[buildID] = nil
	}
	return r.modules[buildID]
}

// openLocal implements stacktrace.Module.DebugFile. The caller holds mu.
func (r *Resolver) openLocal(path string) io.ReaderAt {
	if f, known := r.opened[path].(*os.File); known {
		return f
	}
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	r.opened[path] = f
	return f
}
