// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"maps"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
)

const (
	// maxMapBytes limits the labels, and the annotations, that are kept of an object besides its
	// settings, in bytes.
	maxMapBytes = 16 << 10
	// maxSettingBytes is longer than all valid values of settings, except for lists.
	maxSettingBytes = 1 << 10
)

// settingBytes contains all settings, with the maximum length of their values.
var settingBytes = map[string]int{
	admission.KeyCapture:             maxSettingBytes,
	admission.KeyMaxSize:             maxSettingBytes,
	admission.KeyMaxPerHour:          maxSettingBytes,
	admission.KeyStoreModules:        maxSettingBytes,
	admission.KeyHelpers:             admission.MaxListBytes,
	admission.KeyOwnLibraries:        admission.MaxListBytes,
	coredump.SnapshotAnnotation:      maxSettingBytes,
	coredump.SnapshotExactAnnotation: maxSettingBytes,
	coredump.CollectVolumeAnnotation: maxSettingBytes,
	podcopy.Annotation:               maxSettingBytes,
}

// limitEntries returns all settings, and the other labels or annotations that fit into maxMapBytes.
// A setting above its limit is cut and ends with "…", so that its parser reports it as invalid.
//
// With ownOnly, it omits the entries without AnnotationPrefix. This is for annotations, which can
// be large and contain secrets.
func limitEntries(m map[string]string, ownOnly bool) map[string]string {
	kept := map[string]string{}
	free := maxMapBytes
	for _, key := range slices.Sorted(maps.Keys(m)) {
		value := m[key]
		switch limit, isSetting := settingBytes[key]; {
		case isSetting && len(value) > limit:
			kept[key] = value[:limit] + "…"
		case isSetting:
			kept[key] = value
		case ownOnly && !strings.HasPrefix(key, AnnotationPrefix):
		case len(key)+len(value) <= free:
			free -= len(key) + len(value)
			kept[key] = value
		}
	}
	if len(kept) == 0 {
		return nil
	}
	return kept
}
