// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
)

// remedy returns the advice for a fault that the pod or its node has caused, or "".
func remedy(c *v1alpha1.PodCrash) string {
	switch {
	case lacksInstruction(c):
		instruction := join(" of ", "this instruction", c.Status.Summary.InstructionSet)
		return join(" ", "The processor of the node", c.Spec.NodeName, "lacks", instruction) +
			". Run the pod on a node that has it, or use a build that does not need it."
	case cause.LacksSharedMemory(c.Status.Summary):
		return "To enlarge /dev/shm, mount an emptyDir with the medium Memory there, or raise its sizeLimit. " +
			"Its files count toward the memory limit."
	}
	return ""
}

func lacksInstruction(c *v1alpha1.PodCrash) bool {
	return c.Status.Summary != nil && c.Status.Summary.ErrorKind == v1alpha1.ErrorMissingInstruction
}
