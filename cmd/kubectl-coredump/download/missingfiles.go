// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/cli"
)

// missingFile is a file that ProgramFiles did not find. err is the error of the API server, or nil
// if the file has no build ID.
type missingFile struct {
	corefile.Module
	err error
}

// missingProgram is the first warning if the executable was not found.
const missingProgram = "warning: the program is missing. Specify it with --executable=FILE, or use its image with debug --debugger-image=IMAGE."

// Warn prints warnings for the files that were not found, unless it has just printed the same.
func (p *ProgramFiles) Warn(out io.Writer) {
	if len(p.Missing) == 0 {
		return
	}
	const shown = 5
	var names []string
	for _, m := range p.Missing[:min(shown, len(p.Missing))] {
		names = append(names, cli.Line(m.Path)+cli.Enclose(" (build ID ", m.BuildID, ")"))
	}
	if len(p.Missing) > shown {
		names = append(names, fmt.Sprintf("%d others", len(p.Missing)-shown))
	}
	list := strings.Join(names, ", ")
	if list == p.warned {
		return
	}
	p.warned = list
	if p.Executable == "" {
		fmt.Fprintln(out, missingProgram)
	}
	fmt.Fprintf(out, "warning: no file for %s. The debugger does not know the functions in it. Specify --executable or "+
		"--sysroot, or set DEBUGINFOD_URLS. kubectl coredump info prints the stack with modules and offsets.\n", list)
	downloaded := slices.ContainsFunc(p.Opened, func(f *os.File) bool { return strings.HasPrefix(f.Name(), p.Dir) })
	for _, m := range p.Missing {
		switch code := cli.HTTPStatus(m.err); {
		case m.err == nil:
		case code == http.StatusBadRequest: // earlier versions of the server do not have these files
		case code == http.StatusNotFound && downloaded: // the cluster stores files, but does not have this one
		case code == http.StatusNotFound:
			fmt.Fprintln(out, "The cluster has not stored these files. It stores them only with the "+
				"label coredump.example.io/store-modules=enabled of the namespace, or the Helm value capture.storeModules or recommended. "+
				"If one of these was set before the crash, an administrator can find the reason in the log of the node handler.")
			return
		default:
			fmt.Fprintf(out, "warning: failed to download %s: %s\n", cli.Line(m.Path), cli.Message(m.err))
			return // the reason is usually the same for all files
		}
	}
}
