// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// LogState says what a node has done with the log of a container that ended without a core.
// +enum
type LogState string

const (
	// LogStored means that the node has stored the log. It may have expired since.
	LogStored LogState = "Stored"
	// LogSkipped means that the container crashes in a loop, which stores about one log an hour.
	LogSkipped LogState = "Skipped"
	// LogEmpty means that the node has found no line of the log.
	LogEmpty LogState = "Empty"
	// LogRefused means that the store has accepted the record, but not the log.
	LogRefused LogState = "Refused"
)

// MaxLogBytes is the number of bytes that a node keeps from the end of a log.
const MaxLogBytes = 32 << 10

// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object

// PodCrashLog is the end of the log of a container that ended without a core. The subresource log
// of a PodCrash returns it. If the crash has repeats, it is the log of the first run. The container
// controls the texts: they can contain secrets and control characters.
type PodCrashLog struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// text is the end of the log. Each line begins with its time and its stream, stdout or stderr.
	Text string `json:"text"`
	// lines contains up to three lines that probably say why the container ended, the best one
	// first. They have no time and no stream, and can be older than text.
	// +optional
	// +listType=atomic
	Lines []string `json:"lines,omitempty"`
	// millisecondsBeforeExit is the time from these lines to the container's exit.
	// +optional
	MillisecondsBeforeExit int64 `json:"millisecondsBeforeExit,omitempty"`
}
