// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"maps"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/node/capture/podcopy"
)

// keyPrefix begins the keys of all settings.
const keyPrefix = coredump.GroupName + "/"

// settingKeys contains the keys of all settings of pods and namespaces.
var settingKeys = []string{
	KeyCapture, KeyMaxSize, KeyMaxPerHour, KeyStoreModules, KeyHelpers, KeyOwnLibraries,
	coredump.SnapshotAnnotation, coredump.SnapshotExactAnnotation,
	coredump.CollectVolumeAnnotation, coredump.CollectFilesAnnotation, podcopy.Annotation,
}

// checkKeys reports the first unknown key with keyPrefix, of the pod or else of its namespace. It
// reports only one, because tenants can set any number.
func (p *Pod) checkKeys(invalid *invalidSettings) {
	where := OnPod
	unknown := slices.DeleteFunc(unknownKeys(p.Labels, p.Annotations), isExplainedOnPod)
	if len(unknown) == 0 {
		where = OnNamespace
		unknown = unknownKeys(p.NamespaceLabels, p.NamespaceAnnotations)
	}
	if len(unknown) == 0 {
		return
	}
	// The plugin takes an Event with the whole key of collect-volume for a problem of the volume.
	valid := strings.ReplaceAll(strings.Join(settingKeys, ", "), keyPrefix, "")
	invalid.add(where, slices.Min(unknown), "unknown key; ignoring it. After %s, the valid keys are %s", keyPrefix, valid)
}

// unknownKeys returns the keys of an object that have keyPrefix, and are not settings.
func unknownKeys(labels, annotations map[string]string) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(labels)), maps.Keys(annotations))
	return slices.DeleteFunc(keys, func(key string) bool {
		return !strings.HasPrefix(key, keyPrefix) || slices.Contains(settingKeys, key)
	})
}

// isExplainedOnPod reports whether the plugin sets a key, or MisplacedCollectSettings reports it.
func isExplainedOnPod(key string) bool {
	return key == coredump.DebugAnnotation || slices.ContainsFunc(wrongPlurals, func(keys [2]string) bool { return keys[1] == key })
}
