// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashversion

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
	p := t.original(t.periods[i], Repository(image))
	name := t.baseName(p, Repository(image))
	mark := cmp.Or(p.Revision, Digest(p.id.imageID), tag(p.id.image))
	if p.Listed > 0 {
		mark = fmt.Sprint(revisionPrefix, p.Listed)
	}
	if name == "" || mark == "" || mark == name || t.namesakes[name] < 2 {
		return cmp.Or(name, mark)
	}
	return name + " (" + mark + ")"
}

// original returns the version that p has only restarted, or else p. A restart is a version of its
// own if it has pulled another image for the tag latest.
func (t *Timeline) original(p *period, container string) *period {
	i, known := t.index[ID{revision: p.Restarts}]
	if p.Restarts != "" && known && t.baseName(t.periods[i], container) == t.baseName(p, container) {
		return t.periods[i]
	}
	return p
}

// baseName returns the label, tag or digest of the container with a repository. It skips a label
// that another tag has too: "helm create" sets the label to a constant.
func (t *Timeline) baseName(p *period, container string) string {
	image := p.image(container)
	own := tag(image)
	sharesLabel := func(o *period) bool {
		return o.label == p.label && !slices.Contains([]string{"", own}, tag(o.image(container)))
	}
	if own != "" && p.label != "" && slices.ContainsFunc(t.periods, sharesLabel) {
		return own
	}
	return cmp.Or(p.label, own, Digest(image), Digest(p.images[Repository(image)].ImageID))
}

// image returns the image of the container with a repository. The first container stands in for
// one that the template lacks, such as an injected sidecar.
func (p *period) image(container string) string {
	image := cmp.Or(p.Image, p.images[container].Image)
	for _, other := range p.OtherImages {
		if Repository(image) != container && Repository(other) == container {
			image = other
		}
	}
	return image
}

// countNames sets namesakes.
func (t *Timeline) countNames() {
	t.namesakes = map[string]int{}
	for _, p := range t.periods {
		names := map[string]bool{}
		for _, image := range slices.AppendSeq(slices.Clone(p.OtherImages), maps.Keys(p.images)) {
			if container := Repository(image); t.original(p, container) == p {
				names[t.baseName(p, container)] = true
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
	versions := make([]v1alpha1.CrashVersion, len(t.periods))
	for i, p := range t.periods {
		v, ok := p.images[container]
		if !ok {
			v = v1alpha1.CrashVersion{Version: p.label, Revision: p.Revision}
		}
		versions[i] = v
	}
	for i := range versions {
		names = append(names, FieldName(&versions[i], versions...))
	}
	return names
}
