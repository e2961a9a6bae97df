// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"context"
	"errors"
	"path/filepath"

	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/plugin/debuginfod"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/util/debugid"
	"example.io/coredump/pkg/util/safetext"
)

// errNotStored is the reason for a debug file that is not requested, because no node stores it.
var errNotStored = errors.New("nodes do not store the file")

// strippedFile is a file without debug information, with the error of the search in the cluster.
type strippedFile struct {
	foundFile
	err error
}

// debugSearch finds the debug files of one module.
type debugSearch struct {
	*ProgramFiles
	file foundFile
	// stored is true if the node can have stored the debug files of the module.
	stored bool
	meter  *fetch.Meter // of all modules, because it limits their total size
	found  layout
}

// findDebugFiles returns the separate debug information of files, and sets withoutLines. It asks
// the cluster last, and only about the executable and the files on the recorded stacks.
func (p *ProgramFiles) findDebugFiles(ctx context.Context, files []foundFile) (found layout) {
	meter := &fetch.Meter{}
	defer p.App.ShowProgress("Downloading debug files", meter)()
	onStacks := filesOnStacks(p.Dump.Status.Summary)
	p.withoutLines = nil
	for _, f := range files {
		traced := f.executable || onStacks[safetext.Tail(f.Path, frames.MaxPath)]
		s := debugSearch{ProgramFiles: p, file: f, stored: traced && p.hasStoredPrograms(), meter: meter}
		s.run(ctx)
		found = append(found, s.found...)
	}
	return found
}

// run finds the debug file, the part that dwz -m has moved to another file, and split DWARF.
func (s *debugSearch) run(ctx context.Context) {
	debugInfo := s.file.source
	var err error
	if !hasLines(debugInfo) {
		debugInfo, err = s.addByBuildID(ctx, s.file.BuildID)
	}
	if !hasLines(debugInfo) {
		s.withoutLines = append(s.withoutLines, strippedFile{s.file, err})
		return
	}
	_, _ = s.addByBuildID(ctx, debuginfod.SharedID(debugInfo))        // the debugger names a missing one
	if s.file.BuildID != "" && hasSection(debugInfo, ".debug_addr") { // all split DWARF needs that section
		s.addPackage(ctx)
	}
}

// addByBuildID adds the debug file with a build ID, and returns its path.
func (s *debugSearch) addByBuildID(ctx context.Context, buildID string) (source string, err error) {
	if len(buildID) < 3 {
		return "", errNotStored
	}
	name := filepath.FromSlash(debugid.Path(buildID))
	if source = s.outsideCluster(ctx, buildID, name); source == "" {
		source, err = s.inCluster(ctx, debugid.File(buildID), buildID)
	}
	if err == nil {
		s.found = append(s.found, placement{filepath.Join(debugDirectory, name), source})
	}
	return source, err
}

// addPackage adds PROGRAM.dwp, if the node has stored it. gdb derives that name from the one under
// which it has opened the program.
func (s *debugSearch) addPackage(ctx context.Context) {
	source, err := s.inCluster(ctx, debugid.Package(s.file.BuildID), "")
	if err != nil { // most programs have none
		return
	}
	names := append(baseNamesOf(s.file), filepath.Base(s.file.source))
	if s.file.executable {
		names = append(names, executableName)
	}
	for _, name := range names {
		s.found = append(s.found, placement{filepath.Join(debugDirectory, name+".dwp"), source})
	}
}

// outsideCluster returns the path of the debug information of a build ID, or "". It searches the
// symbol paths, the debug directories, in which the file has the given name, and the servers.
func (s *debugSearch) outsideCluster(ctx context.Context, buildID, name string) string {
	if _, path := s.finder.AddedFiles(buildID); path != "" {
		return path
	}
	for _, dir := range s.finder.Directories {
		if path := filepath.Join(dir, name); BuildID(path) == buildID {
			return path
		}
	}
	if len(s.finder.Servers) == 0 {
		return ""
	}
	path, err := s.finder.Path(ctx, buildID, "debuginfo")
	s.noteLackOfSpace(err)
	return path
}

// inCluster returns the path of the debug file that a node has stored under an ID. The file must
// have the given build ID, which is empty for split DWARF.
func (s *debugSearch) inCluster(ctx context.Context, id, buildID string) (string, error) {
	if path := s.known[id]; path != "" {
		return path, nil
	}
	if !s.stored {
		return "", errNotStored
	}
	m := module{Path: s.file.Path + ".debug", BuildID: buildID, debugID: id}
	path, err := s.fromCluster(ctx, m, s.meter)
	s.noteLackOfSpace(err)
	s.known[id] = path
	return path, err
}
