// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package image

import (
	"encoding/json"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// Index returns an index with an image for each platform, followed by their SBOMs. A signature of
// the index therefore also covers the SBOMs.
func Index(images ...Image) (v1.ImageIndex, error) {
	var platforms, sboms []mutate.IndexAddendum
	for _, i := range images {
		built, err := i.build()
		if err != nil {
			return nil, err
		}
		platforms = append(platforms, mutate.IndexAddendum{Add: built, Platform: i.platform()})
		if i.SBOM == nil {
			continue
		}
		subject, err := built.Digest()
		if err != nil {
			return nil, err
		}
		attestation, err := i.attestation(subject)
		if err != nil {
			return nil, err
		}
		sboms = append(sboms, attestation)
	}
	index := mutate.AppendManifests(empty.Index, append(platforms, sboms...)...)
	return mutate.Annotations(index, images[0].Labels).(v1.ImageIndex), nil
}

// attestation returns the SBOM in the format of BuildKit, which registries and "docker scout"
// recognize:
// https://github.com/moby/buildkit/blob/master/docs/attestations/attestation-storage.md
func (i Image) attestation(subject v1.Hash) (mutate.IndexAddendum, error) {
	const predicateType = "https://spdx.dev/Document"
	statement, err := json.Marshal(map[string]any{
		"_type": "https://in-toto.io/Statement/v0.1", "predicateType": predicateType, "predicate": i.SBOM,
		"subject": []any{map[string]any{"name": i.SBOM.DocumentName, "digest": map[string]string{subject.Algorithm: subject.Hex}}},
	})
	if err != nil {
		return mutate.IndexAddendum{}, err
	}
	none := v1.Platform{OS: "unknown", Architecture: "unknown"}
	base, err := mutate.ConfigFile(emptyImage, &v1.ConfigFile{OS: none.OS, Architecture: none.Architecture, RootFS: v1.RootFS{Type: "layers"}})
	if err != nil {
		return mutate.IndexAddendum{}, err
	}
	manifest, err := mutate.Append(base, mutate.Addendum{
		Layer: static.NewLayer(statement, types.MediaType("application/vnd.in-toto+json")), Annotations: map[string]string{"in-toto.io/predicate-type": predicateType},
	})
	return mutate.IndexAddendum{Add: manifest, Platform: &none, Annotations: map[string]string{
		"vnd.docker.reference.type": "attestation-manifest", "vnd.docker.reference.digest": subject.String(),
	}}, err
}
