// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debuginfod

import (
	"debug/elf"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"example.io/coredump/pkg/stacktrace/symbols"
	"example.io/coredump/pkg/util/userpath"
)

// localFile is an ELF file in the paths of the user.
type localFile struct {
	path string
	// A separate debug file has no code. strip -g removes the lines, and strip also the names.
	hasCode, hasNames, hasLines bool
}

// AddPaths adds files, and directories that contain them at any depth and with any name. Below a
// directory, only links to files are followed. Call it before the first search, which reads them.
func (f *Finder) AddPaths(paths []string) error {
	for _, path := range paths {
		st, err := os.Stat(path)
		if err == nil {
			path, err = userpath.Abs(path) // a relative path could be an option of a debugger
		}
		switch {
		case err != nil:
			return err
		case st.IsDir():
			f.Directories = append(f.Directories, path)                // its .build-id can be a link
			f.trees = append(f.trees, path+string(filepath.Separator)) // so that a link is followed
		default:
			f.Executables = append(f.Executables, path)
		}
	}
	return nil
}

// Added reports whether a file with a build ID comes from AddPaths.
func (f *Finder) Added(buildID, path string) bool {
	return slices.ContainsFunc(f.added(buildID), func(file localFile) bool { return file.path == path })
}

// AddedFiles returns the paths of the best files of AddPaths with the code and with the symbols of
// a build ID. They can be equal, or "".
func (f *Finder) AddedFiles(buildID string) (executable, debugInfo string) {
	for _, file := range slices.Backward(f.added(buildID)) {
		if file.hasCode {
			executable = file.path
		}
		if file.hasLines || file.hasNames {
			debugInfo = file.path
		}
	}
	return executable, debugInfo
}

// added returns the files of AddPaths that have a build ID. Those with lines come first.
func (f *Finder) added(buildID string) []localFile {
	f.indexOnce.Do(func() {
		f.index = map[string][]localFile{}
		for _, root := range slices.Concat(f.Executables, f.trees) {
			_ = filepath.WalkDir(root, func(path string, _ fs.DirEntry, _ error) error {
				f.addToIndex(path)
				return nil // an unreadable directory must not hide the others
			})
		}
	})
	return f.index[buildID]
}

func (f *Finder) addToIndex(path string) {
	if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() {
		return // opening a pipe could block
	}
	content, err := elf.Open(path)
	if err != nil {
		return
	}
	defer content.Close()
	has := func(section string) bool {
		s := content.Section(section)
		return s != nil && s.Type != elf.SHT_NOBITS
	}
	hasNames := has(".symtab") || has(".debug_str") // the shared file of dwz can have only strings
	file := localFile{path: path, hasCode: has(".text"), hasNames: hasNames, hasLines: has(".debug_info")}
	id := symbols.BuildID(content)
	if file.hasLines {
		f.index[id] = slices.Insert(f.index[id], 0, file)
	} else {
		f.index[id] = append(f.index[id], file)
	}
}
