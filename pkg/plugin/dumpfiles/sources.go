// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"cmp"
	"fmt"
	"os"

	"github.com/spf13/pflag"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/symbolize"
	"example.io/coredump/pkg/util/userpath"
)

// Sources are the places on this machine that the user has specified for the files of a process.
type Sources struct {
	Executable  string
	SymbolPaths []string
	Sysroot     string
}

// AddFlags adds the flags that set s.
func (s *Sources) AddFlags(f *pflag.FlagSet) {
	f.StringVar(&s.Executable, "executable", "", "path of the crashed executable on your machine")
	f.StringVar(&s.Sysroot, "sysroot", "", "directory on your machine with the files of the crashed container")
	f.StringSliceVar(&s.SymbolPaths, "symbol-path", nil, symbolize.PathHelp)
}

// ProgramFiles is like Downloader.NewProgramFiles, for files that are also searched in s. It
// returns a usage error for a missing path, and warns about a path that does not fit.
func (s *Sources) ProgramFiles(d *Downloader, dump *v1alpha1.CoreDump) (*ProgramFiles, error) {
	if s.Sysroot != "" {
		if _, err := os.ReadDir(s.Sysroot); err != nil {
			fmt.Fprintf(d.App.ErrOut, "warning: --sysroot must be a directory with the files of the container: %v\n", err)
		}
	}
	executable, err := s.checkExecutable(d.App, dump.Status.Summary)
	if err != nil {
		return nil, err
	}
	files, err := d.NewProgramFiles(dump)
	if err != nil {
		return nil, err
	}
	if err := files.addSymbolPaths(s.SymbolPaths); err != nil {
		files.Close()
		return nil, cli.Usagef("--symbol-path: %v", err)
	}
	files.Executable = executable
	files.Sysroot = s.Sysroot
	return files, nil
}

// checkExecutable returns the absolute path of Executable, which does not begin with a dash, or "".
func (s *Sources) checkExecutable(a *cli.App, crashed *v1alpha1.CrashSummary) (string, error) {
	if s.Executable == "" {
		return "", nil
	}
	if info, err := os.Stat(s.Executable); err != nil {
		return "", cli.Usagef("--executable: %w", err)
	} else if info.IsDir() {
		fmt.Fprintf(a.ErrOut, "warning: --executable %s must be a file, not a directory\n", s.Executable)
	} else if crashed != nil && crashed.BuildID != "" {
		if id := BuildID(s.Executable); id != crashed.BuildID {
			fmt.Fprintf(a.ErrOut, "warning: %s is not the executable that crashed, so function names may be wrong (build ID %s instead of %s)\n",
				s.Executable, cmp.Or(id, "none"), cli.Line(crashed.BuildID))
		}
	}
	return userpath.Abs(s.Executable)
}
