// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
)

// refusalAdvice has the probable causes of each refusal, and their remedies. It never advises to
// turn seccomp off.
var refusalAdvice = map[lastwords.Refusal]string{
	lastwords.ExecDenied: "The file probably has a capability that the container lacks; getcap FILE shows it. " +
		"Add it to securityContext.capabilities.add, or remove it in the image with setcap -r FILE. " +
		"If the file has none, the process that starts it may lack a capability, such as SETUID.",
	lastwords.NoMoreTasks: "A thread or a process could not start, probably because of the pod's limit on PIDs. " +
		"Start fewer of them, or ask an administrator to raise the kubelet's podPidsLimit. " +
		"A low ulimit -u or ulimit -v has the same effect.",
	lastwords.ThreadDenied: "A thread could not start, probably because seccomp refuses clone3, or because the " +
		"thread requests a real-time priority. Allow clone3 in the seccompProfile, or use RuntimeDefault with a " +
		"current container runtime. If the program sets a priority, turn that off.",
	lastwords.MappedFileFault: "The signal was SIGBUS, so probably a mapped file was truncated, or its volume is full. " +
		"Enlarge that volume or its sizeLimit, and check what shortens the file.",
}

// restrictionAdvice returns the advice for a refusal in the log, or "".
func (e *Explanation) restrictionAdvice() string {
	exit := cmp.Or(e.crash.Spec.Process.Exit, &v1alpha1.ContainerExit{})
	return refusalAdvice[e.Log.Words.Refusal(e.Log.Text, exit.Code)]
}

// notPermitted matches the text of EPERM.
var notPermitted = regexp.MustCompile(`(?i)operation not permitted`)

// noteRestrictions adds a line with the restrictions of the container that can cause its error.
// Nothing proves that they have, so the line has no step. A CPU limit is seldom the cause of a
// timeout, so only the heading of the timeline has it.
func (e *Explanation) noteRestrictions(pod *Pod) {
	exit := cmp.Or(e.crash.Spec.Process.Exit, &v1alpha1.ContainerExit{})
	cannotWrite := cmp.Or(lastwords.Class(exit.ErrorClass), e.Log.Words.Class) == "ReadOnlyFileSystem"
	refused := slices.ContainsFunc(e.Log.Why(), notPermitted.MatchString)
	slow := e.Timeline != nil && exit.Ending.ByProbe() && timedOut.MatchString(e.probeOutput)
	if !cannotWrite && !refused && !slow {
		return
	}
	c := newSetup(pod.Get(), e.crash.Spec.ContainerName, nil).container
	security := cmp.Or(c.SecurityContext, &corev1.SecurityContext{})
	var found []string
	if cannotWrite && *cmp.Or(security.ReadOnlyRootFilesystem, new(false)) {
		found = append(found, "readOnlyRootFilesystem: true")
	}
	if has := security.Capabilities; refused && has != nil && len(has.Drop) > 0 && !*cmp.Or(security.Privileged, new(false)) {
		found = append(found, fmt.Sprintf("dropped the capabilities %v", has.Drop))
		if len(has.Add) > 0 {
			found = append(found, fmt.Sprintf("added %v", has.Add))
		}
	}
	if limit := c.Resources.Limits.Cpu(); slow && !limit.IsZero() {
		e.Timeline.limit = " (CPU limit " + limit.String() + ")"
		e.Timeline.Heading += e.Timeline.limit
	}
	if found != nil {
		e.Notes = append(e.Notes, "The container has "+join(", and ", found...)+".")
	}
}

// SignalNote returns a sentence with the signal for which an exit code stands, or "".
func SignalNote(code int32) string {
	if signal := corefile.SignalName(int(crash.ExitSignal(code).Signal)); signal != "" {
		return fmt.Sprintf("Exit code %d usually follows %s.", code, signal)
	}
	return ""
}

// isRecordedFault reports whether a node has recorded an exit with the code of a fault that the
// program has not reported itself.
func isRecordedFault(c *v1alpha1.PodCrash) bool {
	exit := c.Spec.Process.Exit
	return c.Name != "" && exit != nil && crash.IsFault(exit.Code) && !isOOMKill(c) && nativeCrash(c, nil) == nil
}

// signalNote returns SignalNote for a recorded exit. It returns "" if a kill explains the exit
// code, or if the program has reported its fault itself.
func signalNote(c *v1alpha1.PodCrash) string {
	exit := c.Spec.Process.Exit
	if c.Name == "" || exit == nil {
		return ""
	}
	killed := exit.Ending != "" || exit.DuringStop || isOOMKill(c)
	if !isRecordedFault(c) && (killed || crash.IsFault(exit.Code)) {
		return ""
	}
	return SignalNote(exit.Code)
}

// mayBeIncomplete is the advice for a fault before any output. After execve(2) has replaced the
// process, the kernel ends it with SIGSEGV, and without a core, if it cannot load the program.
const mayBeIncomplete = "The program has ended at once, and has logged nothing. Its file may be incomplete."

// loadAdvice returns mayBeIncomplete for a run below a second with an empty log, and otherwise "".
func (e *Explanation) loadAdvice() string {
	ran, known := ranFor(&e.crash.Spec.Process)
	if empty := e.Log.Empty || e.crash.Status.Log == v1alpha1.LogEmpty; !known || ran >= time.Second || !empty {
		return ""
	}
	return mayBeIncomplete
}

// lacksCoreOfFault reports whether a fault has left no core on a node that captures cores.
func (e *Explanation) lacksCoreOfFault() bool {
	reason := e.crash.Status.Core.Reason
	captures := reason != crash.ReasonModeNone && reason != crash.ReasonNotCapturing
	return isRecordedFault(e.crash) && captures && e.pair.Core == nil && !e.hasCore
}

// NoDumpCauses says why the process of a container may not be dumpable, as far as the spec shows
// it. See PR_SET_DUMPABLE in prctl(2).
type NoDumpCauses struct {
	// CanDropRoot is true unless the spec requires another user, or removes the right to change it.
	CanDropRoot bool
	// CapabilityRemedy is the step that disables file capabilities, such as "set X". It is empty if
	// the spec already disables them.
	CapabilityRemedy string
}

// NoDumpCausesOf returns the causes for a container. If the spec lacks the container, it uses only
// the security context of the pod.
func NoDumpCausesOf(pod *corev1.Pod, container string) NoDumpCauses {
	return newSetup(pod, container, nil).noDumpCauses()
}

func (s *setup) noDumpCauses() NoDumpCauses {
	own := cmp.Or(s.container.SecurityContext, &corev1.SecurityContext{})
	pod := cmp.Or(s.pod.Spec.SecurityContext, &corev1.PodSecurityContext{})
	user := *cmp.Or(own.RunAsUser, pod.RunAsUser, new(int64))
	isRoot := user == 0 && !*cmp.Or(own.RunAsNonRoot, pod.RunAsNonRoot, new(bool))
	capabilities := cmp.Or(own.Capabilities, &corev1.Capabilities{})
	canEscalate := *cmp.Or(own.AllowPrivilegeEscalation, new(true))
	powerless := slices.Contains(capabilities.Drop, "ALL") && len(capabilities.Add) == 0 && !canEscalate
	open := NoDumpCauses{CanDropRoot: isRoot && !powerless}
	// With these, the API refuses allowPrivilegeEscalation: false. It checks only this spelling.
	mustEscalate := *cmp.Or(own.Privileged, new(false)) || slices.Contains(capabilities.Add, "CAP_SYS_ADMIN")
	switch {
	case mustEscalate:
		open.CapabilityRemedy = "remove them in the image with setcap -r FILE"
	case canEscalate:
		open.CapabilityRemedy = "set allowPrivilegeEscalation: false"
	}
	return open
}

// noDumpCause contains the words for one cause. clause is part of a list if a record has no core.
// sentence replaces it if there is no record. The step is the same for both.
type noDumpCause struct{ clause, sentence, step string }

// list returns at least one cause. The most common comes first.
func (c NoDumpCauses) list() (all []noDumpCause) {
	if c.CanDropRoot {
		all = append(all, noDumpCause{
			clause: "the process changed its user",
			sentence: "The process dropped root and did not call prctl(PR_SET_DUMPABLE, 1), " +
				"so its crashes have no record, or only administrators see them.",
			step: "If it changes its user, allow dumps in its configuration (see docs/troubleshooting.md#a-setuid-program-leaves-no-dump).",
		})
	}
	if c.CapabilityRemedy != "" {
		all = append(all, noDumpCause{
			clause:   "the program has file capabilities",
			sentence: "The program has file capabilities, so the kernel protects its memory.",
			step:     "If it has file capabilities and works without them, " + c.CapabilityRemedy + ".",
		})
	}
	return append(all, noDumpCause{
		clause:   "the program has turned its dumps off",
		sentence: "The program has turned its dumps off.",
		step:     "Check its calls of prctl(PR_SET_DUMPABLE).",
	})
}

// Reasons says why a crash can have no record, with a step for each reason. There is at least one,
// and the most common comes first.
func (c NoDumpCauses) Reasons() (reasons []string) {
	for _, cause := range c.list() {
		reasons = append(reasons, cause.sentence+" "+cause.step)
	}
	return reasons
}

// dumpableAdvice says why the kernel can have refused a core, and how to get one.
func (s *setup) dumpableAdvice() string {
	var causes, steps []string
	for _, cause := range s.noDumpCauses().list() {
		causes = append(causes, cause.clause)
		steps = append(steps, cause.step)
	}
	return "There is no core. Possible reasons: " + join(", ", causes...) + ", or it has chosen this exit code itself. " + join(" ", steps...)
}
