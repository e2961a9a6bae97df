// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// ID identifies a version of a workload, with the image of one container.
type ID struct{ image, imageID, version, revision string }

// IDOf returns the ID of a version that crashed.
func IDOf(v *v1alpha1.CrashVersion) ID {
	return ID{v.Image, v.ImageID, v.Version, v.Revision}
}

// Compare sorts IDs in an order that is stable, but has no meaning.
func Compare(a, b ID) int {
	return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.imageID, b.imageID), cmp.Compare(a.image, b.image),
		cmp.Compare(a.version, b.version))
}

// Rollout returns what identifies the rollout of the version. Nodes can report different image IDs
// for the same pod template.
func (v ID) Rollout() ID {
	if v.revision != "" {
		return ID{revision: v.revision}
	}
	return v
}

// FieldName returns the name of a version in the JSON fields of release 5eb836a2, such as
// status.newIn: the first of label, tag, digest and revision that none of the others has. others
// can contain the version itself.
func FieldName(v *v1alpha1.CrashVersion, others ...v1alpha1.CrashVersion) string {
	names := IDOf(v).names()
	for i, name := range names {
		isOther := func(o v1alpha1.CrashVersion) bool {
			return IDOf(&o).Rollout() != IDOf(v).Rollout() && IDOf(&o).names()[i] == name
		}
		if name != "" && !slices.ContainsFunc(others, isOther) {
			return name
		}
	}
	return cmp.Or(names[:]...)
}

func (v ID) names() [4]string {
	return [...]string{v.version, tag(v.image), Digest(v.imageID), v.revision}
}

// tag returns the tag of an image, or "" if it does not identify a version.
func tag(image string) string {
	image, _, _ = strings.Cut(image, "@")
	_, tag, _ := strings.Cut(path.Base(image), ":")
	if tag == "latest" {
		return ""
	}
	return tag
}

// Digest returns the begin of the digest of an image, for example sha256:3f1c9a7be042.
func Digest(imageID string) string {
	const algorithm, short = "sha256:", 12
	_, digest, found := strings.Cut(imageID, algorithm)
	if !found {
		return ""
	}
	return algorithm + digest[:min(len(digest), short)]
}

// Repository returns an image without tag and digest.
func Repository(image string) string {
	image, _, _ = strings.Cut(image, "@")
	if i := strings.LastIndexByte(image, ':'); i > strings.LastIndexByte(image, '/') {
		return image[:i]
	}
	return image
}

// Began returns the earliest time at which a version is known to have run.
func Began(v *v1alpha1.CrashVersion) time.Time { return cmp.Or(v.StartTime, &v.FirstTime).Time }
