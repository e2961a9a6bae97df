// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package timeline

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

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
	r := t.runs[i]
	name := r.baseName(Repository(image))
	mark := cmp.Or(r.Revision, Digest(r.id.imageID), tag(r.id.image))
	if r.Listed > 0 {
		mark = fmt.Sprint("revision ", r.Listed)
	}
	if name == "" || mark == "" || mark == name || t.namesakes[name] < 2 {
		return cmp.Or(name, mark)
	}
	return name + " (" + mark + ")"
}

// baseName returns the label, tag or digest of the container with a repository. The first container
// stands in for one that the template lacks, such as an injected sidecar.
func (r *run) baseName(container string) string {
	image := cmp.Or(r.Image, r.images[container].Image)
	for _, other := range r.OtherImages {
		if Repository(image) != container && Repository(other) == container {
			image = other
		}
	}
	return cmp.Or(r.label, tag(image), Digest(image), Digest(r.images[Repository(image)].ImageID))
}

// countNames sets namesakes.
func (t *Timeline) countNames() {
	t.namesakes = map[string]int{}
	for _, r := range t.runs {
		names := map[string]bool{}
		for _, image := range slices.AppendSeq(slices.Clone(r.OtherImages), maps.Keys(r.images)) {
			names[r.baseName(Repository(image))] = true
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
