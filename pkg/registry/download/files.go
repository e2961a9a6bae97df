// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package download

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/download/tarball"
	"example.io/coredump/pkg/storage"
)

// coreErrorSuffix is appended to the name of a core that cannot be served, for the file that
// replaces it.
const coreErrorSuffix = ".error.txt"

// files returns the files of the archive. For each dump, these are the core, the stored record and
// the files of the context. A text file replaces a core or a context that cannot be served. The
// result can be read once.
func (s *Server) files(parts []part) ([]tarball.File, error) {
	cores := make([]tarball.Core, 0, len(parts))
	for _, p := range parts {
		k, err := storage.ParseName(p.record.Namespace, p.record.Name)
		if err != nil {
			return nil, err
		}
		process := p.record.Spec.Process
		cores = append(cores, tarball.Core{
			Container:  k.Container,
			Executable: cmp.Or(process.Executable, process.Comm),
			Time:       process.Time.Time,
			PID:        cmp.Or(process.PID, process.HostPID),
			Signal:     process.Signal,
			ID:         k.ID,
		})
	}
	var files []tarball.File
	contexts := &contextReader{checker: s.contexts}
	for i, name := range tarball.Names(cores) {
		p := parts[i]
		if file := storage.DumpFileName(p.record.Spec.Capture); file != "" {
			name = path.Join(cores[i].Container, cores[i].ID, file) // each run of a JVM uses the same name
		}
		if p.coreError == "" {
			files = append(files, s.coreFile(p.record, name, p.body))
		} else {
			text := fmt.Appendf(nil, "This core cannot be downloaded: %s.\n", p.coreError)
			files = append(files, tarball.Bytes(name+coreErrorSuffix, p.record.Spec.Process.Time.Time, text))
		}
		record, err := recordFile(p.record, name+".json")
		if err != nil {
			return nil, fmt.Errorf("encode record of %s: %w", p.record.Name, err)
		}
		files = append(files, record)
		files = append(files, contexts.filesOf(p, name)...)
	}
	return files, nil
}

// coreFile returns the file of a core. An archive can contain the stored object without
// decompressing it, if the codec is the same.
func (s *Server) coreFile(r *v1alpha1.CoreDump, name string, body storage.BodyInfo) tarball.File {
	f := tarball.File{
		Name:    name,
		Size:    r.Status.Size,
		ModTime: r.Spec.Process.Time.Time,
		Open:    func(ctx context.Context) (io.ReadCloser, error) { return s.Cores.OpenCore(ctx, r) },
		// The ID contains the ID of the stored object, because no checksum is verified for
		// ranges and the object may have been replaced.
		ID: "sha256:" + r.Status.SHA256 + " " + body.ID,
	}
	if body.Seekable {
		f.OpenRange = func(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
			return s.Cores.OpenCoreRange(ctx, r, offset, length)
		}
	}
	if e := encodings[storage.Codec(r.Status.Codec)]; e != tarball.Plain {
		f.Stored = &tarball.Stored{
			Encoding: e,
			Size:     r.Status.StoredSize,
			OpenRange: func(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
				return s.Cores.OpenBody(ctx, r, offset, length)
			},
			ID: f.ID,
		}
	}
	return f
}

func recordFile(r *v1alpha1.CoreDump, name string) (tarball.File, error) {
	k, err := storage.ParseName(r.Namespace, r.Name)
	if err != nil {
		return tarball.File{}, err
	}
	data, err := storage.EncodeRecord(k, r)
	if err != nil {
		return tarball.File{}, err
	}
	return tarball.Bytes(name, r.Spec.Process.Time.Time, data), nil
}
