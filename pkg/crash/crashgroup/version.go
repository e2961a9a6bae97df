// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// version identifies a version of a workload.
type version struct{ image, imageID, version, revision string }

func versionOf(v *v1alpha1.CrashVersion) version {
	return version{v.Image, v.ImageID, v.Version, v.Revision}
}

// VersionKey returns a text that is equal for the crashes that a group counts for one version.
func VersionKey(c *v1alpha1.PodCrash) string {
	return strings.Join([]string{c.Spec.Image, c.Spec.ImageID, c.Labels[versionLabel], revision(c.Labels)}, "\x00")
}

func compareVersions(a, b version) int {
	return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.imageID, b.imageID), cmp.Compare(a.image, b.image),
		cmp.Compare(a.version, b.version))
}

// rollout returns what identifies the rollout of the version. Nodes can report different image IDs
// for the same pod template.
func (v version) rollout() version {
	if v.revision != "" {
		return version{revision: v.revision}
	}
	return v
}

// VersionName returns the name of a version for users: the first of label, tag, digest and revision
// that none of the others has. others can contain the version itself.
func VersionName(v *v1alpha1.CrashVersion, others ...v1alpha1.CrashVersion) string {
	names := versionOf(v).names()
	for i, name := range names {
		isOther := func(o v1alpha1.CrashVersion) bool {
			return versionOf(&o).rollout() != versionOf(v).rollout() && versionOf(&o).names()[i] == name
		}
		if name != "" && !slices.ContainsFunc(others, isOther) {
			return name
		}
	}
	return cmp.Or(names[:]...)
}

func (v version) names() [4]string {
	return [...]string{v.version, tag(v.image), digest(v.imageID), v.revision}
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

// digest returns the begin of the digest of an image, for example sha256:3f1c9a7be042.
func digest(imageID string) string {
	const algorithm, short = "sha256:", 12
	_, digest, found := strings.Cut(imageID, algorithm)
	if !found {
		return ""
	}
	return algorithm + digest[:min(len(digest), short)]
}

// repository returns an image without tag and digest.
func repository(image string) string {
	image, _, _ = strings.Cut(image, "@")
	if i := strings.LastIndexByte(image, ':'); i > strings.LastIndexByte(image, '/') {
		return image[:i]
	}
	return image
}
