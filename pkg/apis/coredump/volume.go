// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package coredump

// CollectVolumeAnnotation of a pod names one of its emptyDir volumes, or a directory in one by its
// absolute path in the container. The node collects and removes the heap dumps and cores there.
const CollectVolumeAnnotation = GroupName + "/collect-volume"

// CollectFilesAnnotation of a pod lists patterns of file names. The node also collects and removes
// the files that match one, in the directory of CollectVolumeAnnotation.
const CollectFilesAnnotation = GroupName + "/collect-files"

// Reasons of the Events of a pod that say why a dump stays in its volume.
const (
	// FileRefusedReason reports an opt-out or a limit.
	FileRefusedReason = "CoreDumpFileRefused"
	// InvalidSettingReason reports a label or annotation that cannot work. The message has its key.
	InvalidSettingReason = "CoreDumpInvalidSetting"
)

// SuppressedReason is the reason of the Event of a pod that says why a dump is not kept.
const SuppressedReason = "CoreDumpSuppressed"
