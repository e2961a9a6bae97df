// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"sync/atomic"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/debuginfod"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/bytesize"
	"example.io/coredump/pkg/util/safetext"
)

// Downloader downloads dumps with package fetch.
type Downloader struct {
	*cluster.Session
	// Options apply to all downloads. Their zero value contains the defaults.
	Options fetch.Options

	lastContext atomic.Pointer[crashContext]
	waits       debuginfod.Waits
}

// NewFinder returns a Finder for debug information. Together, the Finders of a Downloader wait only
// once for a server that hangs.
func (d *Downloader) NewFinder() *debuginfod.Finder {
	return debuginfod.FromEnvironment(&d.waits, d.App.ErrOut)
}

// metered returns the options for a download with the given meter.
func (d *Downloader) metered(m *fetch.Meter) fetch.Options {
	o := d.Options
	o.Meter = m
	return o
}

// ToFile downloads a dump to a directory and returns the path of the file.
func (d *Downloader) ToFile(ctx context.Context, dump *v1alpha1.CoreDump, dir string) (string, error) {
	name, suffix, err := fileName(dump)
	if err != nil {
		return "", err
	}
	root, err := openDirectory(dir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	content, format := contentOf(dump)
	object, err := d.Object(dump.Name, "format", format)
	if err != nil {
		return "", err
	}
	size := bytesize.Format(dump.Status.Size)
	if dump.Status.Codec != string(storage.CodecNone) {
		size += " (" + bytesize.Format(dump.Status.StoredSize) + " compressed)"
	}
	fmt.Fprintf(d.App.ErrOut, "%s: %s\n", dump.Name, size)
	meter := &fetch.Meter{}
	o := d.metered(meter)
	o.Name = name
	o.Extension = suffix
	stop := d.App.ShowProgress("", meter)
	file, err := fetch.File(ctx, object, content, root, o)
	stop()
	if err != nil {
		return "", d.Explain(ctx, err, dir, fetch.Resumable(root, o))
	}
	return filepath.Join(dir, file), nil
}

// openDirectory opens the directory for downloads, and creates it if necessary.
func openDirectory(dir string) (*os.Root, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return os.OpenRoot(dir)
}

// ToStream downloads a dump to out.
func (d *Downloader) ToStream(ctx context.Context, dump *v1alpha1.CoreDump, out io.Writer) error {
	if d.App.TerminalWidth(out) > 0 {
		return cli.Usagef("--output=- requires a pipe or a file; standard output is a terminal")
	}
	content, format := contentOf(dump)
	object, err := d.Object(dump.Name, "format", format)
	if err != nil {
		return err
	}
	meter := &fetch.Meter{}
	stop := d.App.ShowProgress("", meter)
	err = fetch.Stream(ctx, object, content, out, d.metered(meter))
	stop()
	return d.Explain(ctx, err, "", false)
}

// fileName returns the two parts of the name of the downloaded file. The suffix of a core is empty.
// The crashed process can choose the name of its executable, so unusual characters are replaced.
func fileName(d *v1alpha1.CoreDump) (name, suffix string, err error) {
	key, err := storage.ParseName(d.Namespace, d.Name)
	if err != nil {
		return "", "", err
	}
	if file := storage.DumpFileName(d.Spec.Capture); file != "" {
		return key.Container + "-" + key.ID, "-" + file, nil
	}
	return key.Container + "-" + fileWord(path.Base(d.Spec.Process.Executable), 64) + "-" + key.ID, "", nil
}

// contentOf returns the expected content of a download, and its format. Dumps that are stored as
// zstd are decompressed here, all others by the server.
func contentOf(d *v1alpha1.CoreDump) (content fetch.Dump, format string) {
	content = fetch.Dump{Size: d.Status.Size, SHA256: d.Status.SHA256, ObjectSize: d.Status.Size}
	if d.Status.Codec == string(storage.CodecZstd) {
		content.Compressed = true
		content.ObjectSize = d.Status.StoredSize
		return content, "core.zst"
	}
	return content, "core"
}

// Explain adds advice to an error. dir is empty if the core goes to standard output. resumable
// reports whether the same command can resume the download.
func (d *Downloader) Explain(ctx context.Context, err error, dir string, resumable bool) error {
	var status *fetch.StatusError
	switch {
	case errors.As(err, &status) && status.Code == http.StatusForbidden:
		p := cluster.DownloadPermission
		if path.Base(status.Path) == "proxy" {
			p = cluster.StreamPermission
		}
		return d.PermissionError(ctx, p, d.Namespace)
	case errors.Is(err, fetch.ErrExists):
		return fmt.Errorf("%w\nMove the file away from %s, or select another directory", err, dir)
	case errors.Is(err, fs.ErrPermission) && dir != "":
		return fmt.Errorf("%w\nYou cannot write to the directory %s; select another one", err, dir)
	case errors.Is(err, fetch.ErrBusy):
		return fmt.Errorf("%w\nAnother kubectl coredump process is downloading this dump to %s", err, dir)
	case resumable && (errors.Is(err, fetch.ErrIncomplete) || errors.Is(err, fetch.ErrNoSpace)):
		err = fmt.Errorf("%w\nThe downloaded part is kept in %s; run the same command to resume", err, dir)
		return cli.Resumable(err)
	case resumable && (errors.Is(err, fetch.ErrLogin) || ctx.Err() != nil):
		return cli.Resumable(err)
	case dir == "" && (errors.Is(err, fetch.ErrMismatch) || errors.Is(err, fetch.ErrChanged)):
		return fmt.Errorf("%w\nDiscard the output of this command, because it is damaged. Contact the administrator of the object store", err)
	case errors.Is(err, fetch.ErrMismatch), errors.Is(err, fetch.ErrChanged):
		return fmt.Errorf("%w\nThe download was deleted. Contact the administrator of the object store", err)
	}
	return err
}

// fileWord returns s as part of a file name: at most n letters, digits, dots, dashes and
// underscores, without a dot or dash at the beginning.
func fileWord(s string, n int) string { return safetext.FileName(s, n, "unknown") }

// ErrNeedsFile is wrapped by errors that report that a core can only be debugged after a download.
var ErrNeedsFile = errors.New("the whole core must be downloaded")

// OpenRemote returns a reader for a core that stays on the server. It can be used until the end of
// ctx.
func (d *Downloader) OpenRemote(ctx context.Context, dump *v1alpha1.CoreDump, meter *fetch.Meter) (*fetch.Reader, error) {
	content, format := contentOf(dump)
	object, err := d.ObjectForSmallReads(dump.Name, "format", format)
	if err != nil {
		return nil, err
	}
	r, err := fetch.NewReader(ctx, object, content, d.metered(meter))
	if errors.Is(err, fetch.ErrNoRanges) {
		return nil, fmt.Errorf("%w, because the server can only read it as a whole (%s)", ErrNeedsFile, cli.Line(dump.Status.Codec))
	}
	if err != nil {
		return nil, d.Explain(ctx, err, "", false)
	}
	return r, nil
}
