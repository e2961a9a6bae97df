// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package timeline

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// revisionPrefix begins the display name of a version that has only a number. No tag or label
// contains a space.
const revisionPrefix = "revision "

// WithNoun returns a display name for a sentence, as in "version 1" or "revision 3", or "" for "".
// A tag such as 1 or latest is unclear without that noun.
func WithNoun(name string) string {
	if name == "" || strings.HasPrefix(name, revisionPrefix) {
		return name
	}
	return "version " + name
}

// SetNames sets the display names in status.versions. It replaces that list, which can be shared.
func (t *Timeline) SetNames(g *v1alpha1.CrashGroup) {
	g.Status.Versions = slices.Clone(g.Status.Versions)
	for i := range g.Status.Versions {
		v := &g.Status.Versions[i]
		v.DisplayName = t.name(t.indexOf(v), v.Image)
	}
}

// Name returns the display name of a version of the Workload. It uses the image of the container
// that crashed in g, or that of the first container if g is nil.
func (t *Timeline) Name(v *Version, g *v1alpha1.CrashGroup) string {
	image := v.Image
	if g != nil && len(g.Status.Versions) > 0 {
		image = g.Status.Versions[0].Image
	}
	return t.name(t.index[ID{revision: v.Revision}], image)
}

// name returns the display name of version i, for the container that has had an image.
func (t *Timeline) name(i int, image string) string {
	r := t.original(t.runs[i], Repository(image))
	name := t.baseName(r, Repository(image))
	mark := cmp.Or(r.Revision, Digest(r.id.imageID), tag(r.id.image))
	if r.Listed > 0 {
		mark = fmt.Sprint(revisionPrefix, r.Listed)
	}
	if name == "" || mark == "" || mark == name || t.namesakes[name] < 2 {
		return cmp.Or(name, mark)
	}
	return name + " (" + mark + ")"
}

// original returns the version that r has only restarted, or else r. A restart is a version of its
// own if it has pulled another image for the tag latest.
func (t *Timeline) original(r *run, container string) *run {
	i, known := t.index[ID{revision: r.Restarts}]
	if r.Restarts != "" && known && t.baseName(t.runs[i], container) == t.baseName(r, container) {
		return t.runs[i]
	}
	return r
}

// baseName returns the label, tag or digest of the container with a repository. It skips a label
// that another tag has too: "helm create" sets the label to a constant.
func (t *Timeline) baseName(r *run, container string) string {
	image := r.image(container)
	own := tag(image)
	sharesLabel := func(o *run) bool {
		return o.label == r.label && !slices.Contains([]string{"", own}, tag(o.image(container)))
	}
	if own != "" && r.label != "" && slices.ContainsFunc(t.runs, sharesLabel) {
		return own
	}
	return cmp.Or(r.label, own, Digest(image), Digest(r.images[Repository(image)].ImageID))
}

// image returns the image of the container with a repository. The first container stands in for
// one that the template lacks, such as an injected sidecar.
func (r *run) image(container string) string {
	image := cmp.Or(r.Image, r.images[container].Image)
	for _, other := range r.OtherImages {
		if Repository(image) != container && Repository(other) == container {
			image = other
		}
	}
	return image
}

// countNames sets namesakes.
func (t *Timeline) countNames() {
	t.namesakes = map[string]int{}
	for _, r := range t.runs {
		names := map[string]bool{}
		for _, image := range slices.AppendSeq(slices.Clone(r.OtherImages), maps.Keys(r.images)) {
			if container := Repository(image); t.original(r, container) == r {
				names[t.baseName(r, container)] = true
			}
		}
		for name := range names {
			t.namesakes[name]++
		}
	}
}

// fieldName returns the FieldName of version i, for the container that crashed in g.
func (t *Timeline) fieldName(i int, g *v1alpha1.CrashGroup) string {
	container := Repository(g.Status.Versions[0].Image)
	if t.fieldNames[container] == nil {
		t.fieldNames[container] = t.fieldNamesOf(container)
	}
	return t.fieldNames[container][i]
}

// fieldNamesOf returns the FieldName of all versions, for the container with a repository.
func (t *Timeline) fieldNamesOf(container string) (names []string) {
	versions := make([]v1alpha1.CrashVersion, len(t.runs))
	for i, r := range t.runs {
		v, ok := r.images[container]
		if !ok {
			v = v1alpha1.CrashVersion{Version: r.label, Revision: r.Revision}
		}
		versions[i] = v
	}
	for i := range versions {
		names = append(names, FieldName(&versions[i], versions...))
	}
	return names
}
