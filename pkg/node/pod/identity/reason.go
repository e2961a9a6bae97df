// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

// Reason is the reason why a pod cannot be identified. It is an error that matches ErrUnidentified.
// errors.AsType finds the reason in an error.
type Reason string

const (
	// ReasonExited means that the process exited before its information was read.
	ReasonExited Reason = "exited"
	// ReasonNoContainer means that the cgroup of the process does not belong to a container.
	ReasonNoContainer Reason = "no-container"
	// ReasonContradiction means that the kernel, the container runtime and the API contradict each
	// other, or report invalid names.
	ReasonContradiction Reason = "contradiction"
	// ReasonUnavailable means that neither the container runtime nor the API knew the pod in time.
	ReasonUnavailable Reason = "unavailable"
	// ReasonPrivileged means that only root may read the memory of the process, because it has
	// changed its user or privileges.
	ReasonPrivileged Reason = "privileged"
	// ReasonUnsafeSpool means that others could write to the spool while the dump was in it.
	ReasonUnsafeSpool Reason = "unsafe-spool"
)

// Reasons contains all reasons.
var Reasons = []Reason{
	ReasonExited, ReasonNoContainer, ReasonContradiction, ReasonUnavailable, ReasonPrivileged, ReasonUnsafeSpool,
}

// Error returns the text of ErrUnidentified. The error that wraps the reason describes the details.
func (Reason) Error() string { return ErrUnidentified.Error() }

// Is reports whether target is ErrUnidentified.
func (Reason) Is(target error) bool { return target == ErrUnidentified }
