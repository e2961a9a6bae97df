// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// CheckUnpublished returns an error unless the registry confirms that it lacks the chart.
func (r *Release) CheckUnpublished(ctx context.Context) error {
	_, exists, err := lookUp(ctx, r.chartTag)
	if exists {
		return fmt.Errorf("%s is already released as %s; use a new version", r.Version, r.chartTag)
	}
	return err
}

// Publish uploads and signs the images and the chart of Write, and then sets their tags.
func (r *Release) Publish(ctx context.Context) error {
	for _, i := range r.images {
		if err := remote.WriteIndex(i.digest, i.index, Options(ctx)...); err != nil {
			return fmt.Errorf("upload %s: %w", i.tag, err)
		}
	}
	if err := r.chart.upload(ctx); err != nil {
		return fmt.Errorf("upload %s: %w", r.chartTag, err)
	}
	if err := r.checkTags(ctx); err != nil {
		return err
	}
	if err := r.sign(ctx, "sign", r.digests()...); err != nil {
		return err
	}
	for _, i := range r.images {
		if err := remote.Tag(i.tag, i.index, Options(ctx)...); RefusesToMove(ctx, i.tag, err) {
			return fmt.Errorf("the registry does not move the tag %s from an image of \"make push\"; "+
				"delete that tag, or use another REGISTRY: %w", i.tag, err)
		} else if err != nil {
			return fmt.Errorf("tag %s: %w", i.tag, err)
		}
	}
	if err := remote.Tag(r.chartTag, r.chart, Options(ctx)...); err != nil {
		return fmt.Errorf("tag %s: %w", r.chartTag, err)
	}
	return nil
}

// checkTags returns an error if the release would change a released tag.
func (r *Release) checkTags(ctx context.Context) error {
	for _, i := range r.images {
		digest, err := Digest(ctx, i.tag)
		if err != nil {
			return err
		}
		if digest != "" && digest != i.digest.DigestStr() {
			return fmt.Errorf("%s is already released with other content; "+
				"repeat that release with its commit, variables and version of Go, or use a new version", i.tag)
		}
	}
	return r.CheckUnpublished(ctx)
}

// sign runs a command of cosign if there is a key. The two files list no services, so cosign does
// not contact those of Sigstore.
func (r *Release) sign(ctx context.Context, command string, args ...string) error {
	if r.Key == "" {
		return nil
	}
	dir, err := output(ctx, "hack/build-tools.sh", "cosign")
	if err != nil {
		return err
	}
	_, err = output(ctx, filepath.Join(dir, "cosign"), append([]string{
		command, "--yes", "--key=" + r.Key,
		"--signing-config=hack/external/cosign/signing-config.json",
		"--trusted-root=hack/external/cosign/trusted-root.json",
	}, args...)...)
	return err
}
