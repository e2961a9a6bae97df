// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"example.io/coredump/hack/images/image"
)

// Write replaces Dir with the files of the release. images has the architectures of each program.
func (r *Release) Write(ctx context.Context, images map[string][]image.Image) error {
	if err := os.RemoveAll(r.Dir); err != nil {
		return err
	}
	_, err := output(ctx, "hack/krew.sh", r.Version, r.DownloadURL, r.Dir)
	if err != nil {
		return err
	}
	for _, p := range image.Programs {
		if err := r.addImage(p.Name, images[p.Name]); err != nil {
			return fmt.Errorf("image %s: %w", p.Name, err)
		}
	}
	if r.chart, err = r.packageChart(ctx); err != nil {
		return fmt.Errorf("package the chart: %w", err)
	}
	var digests []byte
	for _, digest := range r.digests() {
		digests = fmt.Appendln(digests, digest)
	}
	err = errors.Join(
		r.writeFile("coredump-"+r.chartTag.TagStr()+".tgz", r.chart.archive),
		r.writeFile("digests.txt", digests),
		r.writeFile("NOTES.md", []byte(r.notes)),
		checkCommit(ctx, r.Version), // again, because the build takes minutes
	)
	if err != nil {
		return err
	}
	if err := r.writeChecksums(); err != nil {
		return err
	}
	sums := filepath.Join(r.Dir, "SHA256SUMS")
	return r.sign(ctx, "sign-blob", "--bundle="+sums+".sigstore.json", sums)
}

// addImage marks an image as released, and writes its SBOMs.
func (r *Release) addImage(program string, images []image.Image) error {
	tag, err := name.NewTag(r.Registry + "/" + program + ":" + r.Version)
	if err != nil {
		return err
	}
	index, err := image.Index(images...)
	if err != nil {
		return err
	}
	index = mutate.Annotations(index, map[string]string{annotation: r.Version}).(v1.ImageIndex)
	digest, err := index.Digest()
	if err != nil {
		return err
	}
	r.images = append(r.images, taggedIndex{tag: tag, digest: tag.Digest(digest.String()), index: index})
	return image.WriteSBOMs(filepath.Join(r.Dir, program), images...)
}

// digests returns the names of the images and of the chart, with their digests.
func (r *Release) digests() (names []string) {
	for _, i := range r.images {
		names = append(names, i.digest.String())
	}
	return append(names, r.chart.digest.String())
}

func (r *Release) writeChecksums() error {
	files, err := os.ReadDir(r.Dir)
	if err != nil {
		return err
	}
	var sums []byte
	for _, file := range files {
		data, err := os.ReadFile(filepath.Join(r.Dir, file.Name()))
		if err != nil {
			return err
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(data), file.Name())
	}
	return r.writeFile("SHA256SUMS", sums)
}

func (r *Release) writeFile(file string, data []byte) error {
	return os.WriteFile(filepath.Join(r.Dir, file), data, 0o644)
}
