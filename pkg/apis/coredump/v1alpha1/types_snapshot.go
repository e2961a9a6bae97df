// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// SnapshotStatus describes the core of a snapshot, which the node copies while the process runs.
type SnapshotStatus struct {
	// exact is true if all memory in the core is from one moment. Otherwise data structures can be
	// inconsistent. The registers and up to 16 MiB of the stacks are then from one moment, as far
	// as the stop has time for them. Such a core can also contain excluded memory that the program
	// has mapped and removed during the copy, at an address that it also uses for other memory.
	//
	// If the process ends during the copy, or a debugger attaches to it, the core is truncated. It
	// then has the registers of the first stop, which may not match its stacks.
	Exact bool `json:"exact"`
	// onlyPrivateExact is true if the private memory in the core is from one moment, but other
	// processes changed its shared memory while the process was stopped. exact is then false, and a
	// longer stop does not help.
	// +optional
	OnlyPrivateExact bool `json:"onlyPrivateExact,omitempty"`
	// afterStacksMilliseconds is the time from the stack traces in the summary to the registers in
	// the core. It is 0 if both are from the same moment, or if it is unknown.
	// +optional
	AfterStacksMilliseconds int64 `json:"afterStacksMilliseconds,omitempty"`
	// pauseMilliseconds is the longest time for which the process was stopped, or 0 if it is
	// unknown.
	// +optional
	PauseMilliseconds int64 `json:"pauseMilliseconds,omitempty"`
}
