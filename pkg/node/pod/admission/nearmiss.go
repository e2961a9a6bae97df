// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"regexp"
	"strings"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/crash/optout"
)

var (
	// unlikelyName matches a call, and the punctuation of other kinds of lists. Parentheses and
	// brackets inside a name are common, as in main.(*Cart).Add.
	unlikelyName = regexp.MustCompile(`[;"]|^['[]|\)$`)
	// likeUnready matches the words of a request for a snapshot that probably mean ",unready".
	likeUnready = regexp.MustCompile(`(?i)(un|not)[-_]?ready`)
)

// checkNames reports the first name of a valid list that probably matches nothing.
func checkNames(names []string, where, key string, invalid *invalidSettings) {
	for _, name := range names {
		if unlikelyName.MatchString(strings.TrimSuffix(name, "operator()")) {
			invalid.add(where, key, "%s probably matches nothing: write names such as %s with commas between them, "+
				"without parentheses, brackets or quotes", quote(name), nameExamples[key])
			return
		}
	}
}

// checkPlace reports a setting that is ignored because it is not in its documented place.
func checkPlace(documented, other map[string]string, where, key string, invalid *invalidSettings) {
	value, misplaced := other[key]
	right, overridden := documented[key]
	switch {
	case !misplaced, overridden && value == right:
	case key == KeyCapture && !overridden && optout.Parse(value) != Enabled: // the opt-out applies
		checkSwitch(other, where, key, invalid)
	case where == OnPod:
		invalid.add(where, key, "must be an annotation; ignoring the label")
	default:
		invalid.add(where, key, "must be a label; ignoring the annotation")
	}
}

// hasKey reports whether an object has a key as a label or as an annotation.
func hasKey(labels, annotations map[string]string, key string) bool {
	_, isLabel := labels[key]
	_, isAnnotation := annotations[key]
	return isLabel || isAnnotation
}

// wrongPlurals contains collect-volume and collect-files, each with its wrong plural.
var wrongPlurals = [][2]string{
	{coredump.CollectVolumeAnnotation, coredump.CollectVolumeAnnotation + "s"},
	{coredump.CollectFilesAnnotation, strings.TrimSuffix(coredump.CollectFilesAnnotation, "s")},
}

// MisplacedCollectSettings returns the problems of a pod that has collect-volume or collect-files
// as a label, or with a wrong plural.
func MisplacedCollectSettings(annotations, labels map[string]string) []InvalidSetting {
	var invalid invalidSettings
	for _, keys := range wrongPlurals {
		key, misspelled := keys[0], keys[1]
		checkPlace(annotations, labels, OnPod, key, &invalid)
		if hasKey(labels, annotations, misspelled) {
			invalid.add(OnPod, misspelled, "must be the annotation %s; ignoring it", key)
		}
	}
	return invalid
}

// checkNearMisses reports settings in the wrong place, and valid ones with a surprising effect.
func (p *Pod) checkNearMisses(invalid *invalidSettings) {
	for _, key := range []string{KeyHelpers, KeyOwnLibraries} {
		if _, ok := p.NamespaceLabels[key]; ok {
			invalid.add(OnNamespace, key, "must be an annotation; ignoring the label")
		}
	}
	for _, key := range []string{coredump.CollectVolumeAnnotation, coredump.CollectFilesAnnotation} {
		if hasKey(p.NamespaceLabels, p.NamespaceAnnotations, key) {
			invalid.add(OnNamespace, key, "must be an annotation of the pod; ignoring it")
		}
	}
	if hasKey(p.Labels, p.Annotations, KeyStoreModules) {
		invalid.add(OnPod, KeyStoreModules, "must be a label of the namespace; ignoring it")
	}
	for _, key := range []string{KeyCapture, KeyMaxSize, KeyMaxPerHour, KeyStoreModules} {
		checkPlace(p.NamespaceLabels, p.NamespaceAnnotations, OnNamespace, key, invalid)
	}
	for _, key := range []string{KeyCapture, KeyMaxSize, KeyMaxPerHour} {
		checkPlace(p.Annotations, p.Labels, OnPod, key, invalid)
	}
	value := p.Annotations[coredump.SnapshotAnnotation]
	if r, err := coredump.ParseSnapshotRequest(value); err == nil && !r.WhenUnready && likeUnready.MatchString(r.Word) {
		invalid.add(OnPod, coredump.SnapshotAnnotation, "%s takes a snapshot at once: to wait until the container stops being ready, "+
			`write "%s,unready"`, quote(value), r.Container)
	}
}
