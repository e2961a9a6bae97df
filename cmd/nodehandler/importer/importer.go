// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package importer implements the command nodehandler import.
package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/ibmarchive"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/pkg/storage/drivers"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/util/bytesize"
	"example.io/coredump/pkg/util/safetext"
	"example.io/coredump/pkg/util/version"
)

const long = `import copies the dumps of IBM/core-dump-handler from its store SOURCE to the store of this project. It never changes
SOURCE. Without --copy, it only prints what it would copy.

It can be repeated after an interruption, and skips the dumps that it has already copied. Run it only once at a time. It
needs 100 MiB of memory.

Archives that core-dump-handler did not complete cannot be imported. For archives that are still on a
node, run import there with file:///var/mnt/core-dump-handler/cores.

The output lists what an archive lacks. Without the pod, the dump is unidentified, and only in the
bucket. If the pod has several containers, the dump has the container "unknown". Without the time,
it has the time at which the archive was stored. Without the end of the core, it is marked as
truncated. Other files are only missing in the crash context.

Only users with cluster-wide permissions can see the imported dumps.`

const examples = `  nodehandler import --store=s3://coredumps/east 's3://old-dumps?profile=old'
  nodehandler import --store=s3://coredumps --copy 's3://old-dumps?profile=old'`

// maxImport is the maximum size of an imported core in bytes.
const maxImport = 512 << 30

// NewCommand returns the command that imports the dumps of IBM/core-dump-handler.
func NewCommand(ctx context.Context) *cobra.Command {
	var store string
	i := &importer{}
	cmd := &cobra.Command{
		Use:     "import --store=URL [--copy] SOURCE",
		Short:   "Copy the dumps of IBM/core-dump-handler",
		Long:    long,
		Example: examples,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return errors.New("exactly one argument is required: the URL of the bucket with the dumps of IBM/core-dump-handler")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			i.out = cmd.OutOrStdout()
			if i.source, err = drivers.Open(ctx, args[0]); err != nil {
				return fmt.Errorf("SOURCE: %w", err)
			}
			bucket, err := drivers.Open(ctx, store)
			if err != nil {
				return fmt.Errorf("--store: %w", err)
			}
			writer := journal.NewWriter(bucket)
			defer writer.Flush(ctx)
			i.dumps = storage.NewDumps(writer)
			return i.run(ctx)
		},
	}
	drivers.AddFlag(cmd.Flags(), &store)
	cmd.Flags().BoolVar(&i.copy, "copy", false, "Copy the dumps to the store. By default, they are only listed.")
	return cmd
}

// importer copies dumps from archives in source.
type importer struct {
	source storage.Bucket
	dumps  *storage.Dumps
	copy   bool
	out    io.Writer
}

// run imports all archives, one after the other. It continues after an archive that cannot be
// imported, but ends if a store is unavailable.
func (i *importer) run(ctx context.Context) error {
	var imported, existing, failed int
	var size int64
	for obj, err := range i.source.List(ctx, "", "") {
		if err != nil {
			return fmt.Errorf("list the archives in SOURCE, the bucket of core-dump-handler: %w", err)
		}
		if path.Ext(obj.Key) != ".zip" {
			continue
		}
		name := safetext.Line(obj.Key, storage.MaxKeySize)
		core, missing, err := i.archive(ctx, obj)
		switch {
		case errors.Is(err, storage.ErrExists):
			existing++
			fmt.Fprintf(i.out, "%s: already imported as %s\n", name, core.Key().Record())
		case ctx.Err() != nil, errors.Is(err, storage.ErrUnavailable), errors.Is(err, storage.ErrCredentials):
			return fmt.Errorf("import %s: %w", name, err)
		case err != nil:
			failed++
			fmt.Fprintf(i.out, "%s: cannot be imported: %s\n", name, safetext.Line(err.Error(), 1000))
		default:
			imported++
			size += core.Size
			fmt.Fprintf(i.out, "%s: %s, %s%s\n", name, core.Key().Record(), bytesize.Phrase(core.Size), missing)
		}
	}
	verb := "Would copy"
	if i.copy {
		verb = "Copied"
	}
	fmt.Fprintf(i.out, "%s %d dumps (%s). %d are already imported, %d cannot be imported.\n", verb, imported, bytesize.Phrase(size), existing, failed)
	if failed > 0 {
		return fmt.Errorf("%d archives cannot be imported", failed)
	}
	return nil
}

// archive imports the dump in an archive. It returns storage.ErrExists if the dump has already been
// imported. missing describes what the archive does not contain.
func (i *importer) archive(ctx context.Context, obj storage.Object) (core *upload.Core, missing string, err error) {
	r := storage.NewObjectReader(ctx, i.source, obj)
	defer r.Close()
	a, err := ibmarchive.Open(r, obj.Size)
	if err != nil {
		return nil, "", err
	}
	if a.Size() > maxImport {
		return nil, "", fmt.Errorf("the core has %s: at most %s are allowed", bytesize.Phrase(a.Size()), bytesize.Phrase(maxImport))
	}
	if len(a.Missing) > 0 {
		missing = ", without " + strings.Join(a.Missing, ", ")
	}
	spec := &a.Record.Spec
	if spec.Process.Time.IsZero() {
		spec.Process.Time = metav1.NewTime(obj.LastModified)
	}
	// The process has chosen the host name by which core-dump-handler found the pod.
	spec.Capture = v1alpha1.Capture{Mode: v1alpha1.CaptureFile, Identity: v1alpha1.IdentityClaimed, File: obj.Key, Handler: version.Get()}
	core = &upload.Core{Record: a.Record, ID: storage.NewID(spec.Process.Time.Time, path.Base(obj.Key)), Size: a.Size()}
	core.Summarize = publish.FileSummarizer(nil)
	if !i.copy {
		exists, err := i.dumps.Exists(ctx, core.Key())
		if exists {
			err = storage.ErrExists
		}
		return core, missing, err
	}
	files, err := contextarchive.Encode(a.Context)
	if err != nil {
		return nil, "", err
	}
	file, err := a.OpenCore()
	if err != nil {
		return nil, "", err
	}
	defer file.Close()
	return core, missing, upload.Store(ctx, i.dumps, core, file, storage.Body{Context: files}, upload.Options{Codec: storage.CodecZstd, CompressionWorkers: 2})
}
