// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package debuginfod finds the debug information of programs and libraries by their build IDs: in
// local files, and on debuginfod servers. It uses the environment variables and the cache of the
// client in elfutils; see debuginfod-client-config(7).
package debuginfod

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/debugid"
)

// defaultTimeout is the default of DEBUGINFOD_TIMEOUT.
const defaultTimeout = 90 * time.Second

// Finder searches for debug information. FromEnvironment creates one that can use servers. It is
// safe for concurrent use.
type Finder struct {
	// Directories contain separate debug files, with names such as .build-id/4f/20a1.debug.
	Directories []string
	// Executables are programs, libraries or debug files.
	Executables []string
	// Servers are the URLs of debuginfod servers, or of directories with the same structure
	// (file://).
	Servers []string
	// Cache is the directory for downloaded files.
	Cache string
	// Timeout is the time in which a server must send 100 KiB or the rest of a file. Servers that
	// are slower are not used again. 0 means no limit.
	Timeout time.Duration
	// HeadersFile is a file with headers for the requests, one in each line, or "".
	HeadersFile string
	// Impatient skips a server that has not sent its first answer after five seconds. It has no
	// effect if the user has set DEBUGINFOD_TIMEOUT.
	Impatient bool

	hasOwnTimeout bool // DEBUGINFOD_TIMEOUT is set
	waits         *Waits
	patience      time.Duration
	messages      io.Writer

	trees     []string // the directories of AddPaths
	indexOnce sync.Once
	index     map[string][]localFile // by build ID
}

// FromEnvironment returns a Finder for /usr/lib/debug and the servers in DEBUGINFOD_URLS. Without a
// home directory, the cache is in the working directory. After five seconds, the Finder writes to
// messages which server it waits for.
func FromEnvironment(waits *Waits, messages io.Writer) *Finder {
	dir, _ := os.UserCacheDir()
	f := &Finder{
		Directories: []string{"/usr/lib/debug"},
		Cache:       cmp.Or(os.Getenv("DEBUGINFOD_CACHE_PATH"), filepath.Join(dir, "debuginfod_client")),
		Timeout:     defaultTimeout,
		HeadersFile: os.Getenv("DEBUGINFOD_HEADERS_FILE"),
		waits:       waits,
		patience:    defaultPatience,
		messages:    messages,
	}
	if seconds, err := strconv.Atoi(os.Getenv("DEBUGINFOD_TIMEOUT")); err == nil {
		f.Timeout = time.Duration(max(seconds, 0)) * time.Second
		f.hasOwnTimeout = true
	}
	for url := range strings.FieldsSeq(os.Getenv("DEBUGINFOD_URLS")) {
		if strings.HasPrefix(url, "http") || isFile(url) { // others are options, such as ima:enforcing
			f.Servers = append(f.Servers, url)
		}
	}
	return f
}

// Find returns the file with the debug information of a build ID, which is in hex. It searches the
// directories, the executables, the cache and the servers, in this order. If there is none, it
// returns the executable from a server, which can contain symbols. It also searches for the part
// that dwz -m has moved to another file.
//
// The module is not mapped. The caller closes the closer when it no longer uses the module.
func (f *Finder) Find(ctx context.Context, buildID string) (*stacktrace.Module, io.Closer, error) {
	const minLength = 2
	if id, err := hex.DecodeString(buildID); err != nil || len(id) < minLength || strings.ToLower(buildID) != buildID {
		return nil, nil, fmt.Errorf("find debug information: invalid build ID %.80q", buildID)
	}
	var failed []error
	for _, path := range f.local(buildID) {
		m, closer, err := open(path, buildID)
		if err == nil && m.File.Section(".symtab") == nil {
			err = errors.Join(fmt.Errorf("%s is stripped", path), closer.Close())
		}
		if err == nil {
			return m, closers{closer, f.addShared(ctx, m)}, nil
		}
		failed = append(failed, err)
	}
	for _, kind := range []string{"debuginfo", "executable"} {
		m, closer, err := f.fetch(ctx, buildID, kind)
		if err == nil {
			return m, closers{closer, f.addShared(ctx, m)}, nil
		}
		failed = append(failed, err)
	}
	failed = slices.CompactFunc(failed, func(a, b error) bool { return a.Error() == b.Error() })
	return nil, nil, fmt.Errorf("find debug information of build ID %s: %w", buildID, errors.Join(failed...))
}

// local returns the paths of the files that can have a build ID.
func (f *Finder) local(buildID string) []string {
	var paths []string
	for _, dir := range f.Directories {
		paths = append(paths, filepath.Join(dir, debugid.Path(buildID)))
	}
	for _, file := range f.added(buildID) {
		paths = append(paths, file.path)
	}
	for _, path := range f.Executables { // so that the error names their build IDs
		if !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths
}
