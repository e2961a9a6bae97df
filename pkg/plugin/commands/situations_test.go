// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace/logtrace"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/test/required"
)

// situation is a cluster with a death that has a record.
type situation struct {
	*clustertest.Cluster
	// record is a copy of the newest record of the death.
	record *v1alpha1.PodCrash
	// fails is true if a change has let the pod of that record fail.
	fails bool
}

// changes turn any death into the same death under other circumstances.
var changes = map[string]struct {
	// apply reports whether the change applies, which it does to a number of deaths.
	apply  func(*situation) bool
	deaths int
	// retitles is true if the change replaces the title of the record.
	retitles bool
}{
	"late":                {apply: (*situation).continueLoop, deaths: 15},
	"late-and-running":    {apply: func(s *situation) bool { return s.continueLoop() && s.restart() }, deaths: 15},
	"late-on-a-busy-node": {apply: func(s *situation) bool { return s.continueLoop() && s.restartWithoutEnd() }, deaths: 15},
	"pod-gone":            {apply: (*situation).deletePod, deaths: 10},
	"no-owner":            {apply: (*situation).removeOwner, deaths: 17},
	"parent-exits-with-0": {apply: func(s *situation) bool { return s.endByParent(0) }, deaths: 8},
	"parent-exits-with-1": {apply: func(s *situation) bool { return s.endByParent(1) }, deaths: 8},
	"another-caller":      {apply: (*situation).changeCaller, deaths: 1},
	"annotated-function":  {apply: (*situation).annotateFunction, deaths: 1, retitles: true},
	"init-container":      {apply: (*situation).moveToInitContainer, deaths: 7, retitles: true},
}

// newestRecord returns a copy of the newest record of a cluster, or nil.
func newestRecord(c *clustertest.Cluster) *v1alpha1.PodCrash {
	all := slices.Clone(c.Crashes)
	for _, d := range c.Dumps {
		all = append(all, *d.PodCrash())
	}
	if len(all) == 0 {
		return nil
	}
	newest := slices.MaxFunc(all, func(a, b v1alpha1.PodCrash) int { return a.LastTime().Compare(b.LastTime()) })
	return newest.DeepCopy()
}

// editRecords changes all records of the pod.
func (s *situation) editRecords(edit func(*v1alpha1.CoreDumpSpec)) {
	specs := []*v1alpha1.CoreDumpSpec{&s.record.Spec}
	for i := range s.Crashes {
		specs = append(specs, &s.Crashes[i].Spec)
	}
	for i := range s.Dumps {
		specs = append(specs, &s.Dumps[i].Spec)
	}
	for _, spec := range specs {
		if spec.PodName == s.record.Spec.PodName {
			edit(spec)
		}
	}
}

// pod returns the pod of the record, and adds it if the death has none.
func (s *situation) pod() *corev1.Pod {
	spec := &s.record.Spec
	if p := s.Pods[spec.PodName]; p != nil {
		return p
	}
	p := s.Pod(spec.PodName, clustertest.Now.Sub(s.record.LastTime())+time.Hour, false)
	if spec.Owner != nil {
		p.OwnerReferences = clustertest.OwnedBy(spec.Owner.Kind, spec.Owner.Name)
	}
	if exit := spec.Process.Exit; exit != nil && exit.Ending.ByProbe() {
		p.Spec.Containers[0].LivenessProbe = &corev1.Probe{}
	}
	return p
}

// linePrefix matches the time and the stream of a line in a log.
var linePrefix = regexp.MustCompile(`(?m)^\S+ (std(out|err) )?`)

// logUntil returns the log of the death as the kubelet serves it for a run that ends at a time.
func (s *situation) logUntil(end time.Time) string {
	text := s.PodLogs[s.record.Spec.ContainerID]
	if log := s.Logs[s.record.Name]; log != nil {
		text = log.Text
	} else if archive := s.Contexts[s.record.Name]; archive != nil {
		files, err := contextarchive.Decode(bytes.NewReader(archive))
		required.NoError(s, err)
		text = string(contextarchive.Find(files, contextarchive.LogFile))
	}
	return linePrefix.ReplaceAllString(text, end.Add(-time.Second).Format(time.RFC3339)+" ")
}

// A loop has one run of runTime in each period.
const runTime, period = 25 * time.Second, 30 * time.Second

// endRun lets the last run of the pod end like the death, and sets the clock shortly after that.
func (s *situation) endRun(id string, at time.Time) *corev1.ContainerStateTerminated {
	end := &corev1.ContainerStateTerminated{
		ContainerID: id, ExitCode: crash.ExitCode(&s.record.Spec.Process), Reason: "Error",
		StartedAt: metav1.NewTime(at.Add(-runTime)), FinishedAt: metav1.NewTime(at),
	}
	if exit := s.record.Spec.Process.Exit; exit != nil {
		end.Reason = exit.Reason
	}
	p := s.pod()
	status := corev1.ContainerStatus{Name: s.record.Spec.ContainerName, ContainerID: id, State: corev1.ContainerState{Terminated: end}}
	p.Status.Phase = corev1.PodFailed
	if p.Spec.RestartPolicy == corev1.RestartPolicyAlways {
		p.Status.Phase = corev1.PodRunning
		status.RestartCount = int32(len(s.Crashes) + len(s.Dumps))
		status.LastTerminationState = status.State
		status.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{status}
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: end.FinishedAt}}
	s.PodLogs[id] = s.logUntil(at)
	s.Elapsed = at.Add(period - runTime).Sub(clustertest.Now)
	s.fails = true
	return end
}

// endOwnRun is like endRun, for the run of the record.
func (s *situation) endOwnRun(delay time.Duration) *corev1.ContainerStateTerminated {
	s.editRecords(func(spec *v1alpha1.CoreDumpSpec) {
		spec.ContainerID = cmp.Or(spec.ContainerID, runID(spec.Process.Time.Time))
	})
	return s.endRun(s.record.Spec.ContainerID, s.record.LastTime().Add(delay))
}

func runID(end time.Time) string { return fmt.Sprint("containerd://", end.Unix()) }

// continueLoop repeats the death for 50 minutes, and leaves the state that a real node has in
// TestLateQuestions of test/e2e:
//
//   - A record has the ID of its first run, counts the next runs, and has no log and no core.
//   - The pod has only its last run, which still waits on the node for its record.
//   - A refused dump in a volume has an Event, but no record.
//   - The Events of a failed probe end with the sixth kill, because the kubelet limits their rate.
func (s *situation) continueLoop() bool {
	const records, repeats = 25, 3
	if !s.record.Spec.Process.HasGroup() || s.pod().Spec.RestartPolicy != corev1.RestartPolicyAlways {
		return false
	}
	at := s.record.LastTime()
	for range records {
		at = at.Add(period)
		folded := s.addRepeat(at)
		folded.Status.Repeats = &v1alpha1.CrashRepeats{Count: repeats}
		for range repeats {
			at = at.Add(period)
			folded.Status.Repeats.LastTime = metav1.NewTime(at)
			folded.Status.Repeats.Times = append(folded.Status.Repeats.Times, metav1.NewTime(at))
		}
	}
	at = at.Add(2 * period)
	s.endRun(runID(at), at)
	if exit := s.record.Spec.Process.Exit; exit != nil && exit.Ending == v1alpha1.EndingLivenessProbe {
		s.addEarlyEvent(corev1.EventTypeWarning, "Unhealthy", s.Logs[s.record.Name].Lines[0])
		s.addEarlyEvent(corev1.EventTypeNormal, "Killing", "Container app failed liveness probe, will be restarted")
	}
	for _, d := range s.Dumps {
		if d.Spec.Capture.Volume != "" {
			s.refuse(&d.Spec, at)
		}
	}
	return true
}

// addRepeat adds the record of a later run that has ended like the death.
func (s *situation) addRepeat(at time.Time) *v1alpha1.PodCrash {
	repeat := s.Crash(s.record.Spec.PodName, clustertest.Now.Sub(at), clustertest.Limited)
	repeat.Labels = s.record.Labels
	repeat.Spec = *s.record.Spec.DeepCopy()
	repeat.Spec.ContainerID = runID(at)
	repeat.Spec.Process.Time = metav1.NewTime(at)
	repeat.Status.Summary = s.record.Status.Summary
	repeat.Status.RepeatDelaySeconds = 120
	if exit := repeat.Spec.Process.Exit; exit != nil {
		exit.StartTime = new(metav1.NewTime(at.Add(-runTime)))
		repeat.Status.Core = s.record.Status.Core
		repeat.Status.Log = v1alpha1.LogSkipped
	}
	return repeat
}

func (s *situation) container() corev1.ObjectReference {
	return corev1.ObjectReference{UID: s.pod().UID, FieldPath: "spec.containers{" + s.record.Spec.ContainerName + "}"}
}

// addEarlyEvent adds an Event of the kubelet that counts the first six runs of a loop.
func (s *situation) addEarlyEvent(kind, reason, message string) {
	first := s.record.Spec.Process.Time
	s.Events = append(s.Events, corev1.Event{
		InvolvedObject: s.container(), Type: kind, Reason: reason, Message: message,
		Count: 6, FirstTimestamp: first, LastTimestamp: metav1.NewTime(first.Add(5 * period)),
	})
}

// refuse adds the Event with which the hourly limit refuses another dump like d.
func (s *situation) refuse(d *v1alpha1.CoreDumpSpec, at time.Time) {
	kind := string(d.DumpKind())
	if d.DumpKind() == v1alpha1.KindCore {
		kind = "core dump"
	}
	s.Events = append(s.Events, corev1.Event{
		InvolvedObject: s.container(), EventTime: metav1.NewMicroTime(at),
		Type: corev1.EventTypeWarning, Reason: coredump.FileRefusedReason,
		Message: kind + " " + d.Capture.File + " in the volume " + d.Capture.Volume + " is not collected: " +
			"the workload or its namespace reached its hourly limit. It stays there. The node tries again later.",
	})
}

// restart begins the next run. Without a readiness probe, it is ready at once.
func (s *situation) restart() bool {
	now := clustertest.Now.Add(s.Elapsed)
	p := s.pod()
	p.Status.Conditions[0].Status = corev1.ConditionTrue
	status := &p.Status.ContainerStatuses[0]
	status.ContainerID = "containerd://next"
	status.Ready = true
	status.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(now)}}
	s.PodLogs[status.ContainerID] = now.Format(time.RFC3339) + " starting\n"
	return true
}

// restartWithoutEnd begins a run that is not ready. The kubelet has already removed the last one.
func (s *situation) restartWithoutEnd() bool {
	s.restart()
	p := s.pod()
	p.Status.Conditions[0].Status = corev1.ConditionFalse
	p.Status.ContainerStatuses[0].Ready = false
	p.Status.ContainerStatuses[0].LastTerminationState = corev1.ContainerState{}
	return true
}

func (s *situation) deletePod() bool {
	_, exists := s.Pods[s.record.Spec.PodName]
	delete(s.Pods, s.record.Spec.PodName)
	return exists
}

// removeOwner turns the pod into one of kubectl run --restart=Never.
func (s *situation) removeOwner() bool {
	if !s.record.Spec.Process.HasGroup() { // a snapshot does not end its run
		return false
	}
	p := s.pod()
	p.OwnerReferences = nil
	p.Spec.RestartPolicy = corev1.RestartPolicyNever
	s.Pods = map[string]*corev1.Pod{p.Name: p}
	s.Apps = nil
	s.editRecords(func(spec *v1alpha1.CoreDumpSpec) {
		spec.Owner = nil
		spec.WorkloadName = ""
	})
	s.endOwnRun(0)
	return true
}

// endByParent lets a parent end the container with a code, shortly after the core of its child.
func (s *situation) endByParent(code int32) bool {
	if p := &s.record.Spec.Process; p.Exit != nil || !p.HasGroup() {
		return false
	}
	end := s.endOwnRun(2 * time.Second)
	end.ExitCode = code
	if code != 0 {
		return true
	}
	end.Reason = "Completed"
	if p := s.pod(); p.Status.Phase == corev1.PodFailed {
		p.Status.Phase = corev1.PodSucceeded
		s.fails = false
		jobs, _ := s.Apps["jobs"].([]*batchv1.Job)
		for _, job := range jobs {
			job.Status.Conditions[0].Type = batchv1.JobComplete
		}
	}
	return true
}

// trace returns the trace in the stored log of the death, or nil.
func (s *situation) trace() *logtrace.Trace {
	log := s.Logs[s.record.Name]
	if log == nil {
		return nil
	}
	return lastwords.Trace([]byte(log.Text), s.record.LastTime())
}

// hasCaller reports whether the death is an uncaught error in a function with a caller.
func (s *situation) hasCaller() bool {
	trace := s.trace()
	return trace != nil && len(trace.Frames) > 1
}

// recordAgain lets the node explain the exit with a trace, which can be nil.
func (s *situation) recordAgain(trace *logtrace.Trace) {
	core := s.record.Status.Core
	details := s.record.Status.Summary.Details
	crash.SetExit(s.record, trace)
	crash.SetDetails(s.record.Status.Summary, details)
	s.record.Status.Core = core
	i := slices.IndexFunc(s.Crashes, func(c v1alpha1.PodCrash) bool { return c.Name == s.record.Name })
	s.Crashes[i] = *s.record.DeepCopy()
}

// changeCaller lets the pod's last run reach the function with the bug through a further one.
func (s *situation) changeCaller() bool {
	if !s.hasCaller() {
		return false
	}
	id := s.endOwnRun(0).ContainerID
	call := regexp.MustCompile(`(?m)^(.*)` + regexp.QuoteMeta(s.trace().Frames[1].Function) + `(.*)$`)
	s.PodLogs[id] = call.ReplaceAllString(s.PodLogs[id], "$0\n${1}retry$2")
	return true
}

// annotateFunction names the innermost function in the annotation helpers.
func (s *situation) annotateFunction() bool {
	if !s.hasCaller() {
		return false
	}
	trace := s.trace()
	markHelper(trace.Frames)
	s.recordAgain(trace)
	s.endOwnRun(0)
	return true
}

// moveToInitContainer lets an exit happen in an init container, which cannot have probes.
func (s *situation) moveToInitContainer() bool {
	exit := s.record.Spec.Process.Exit
	if exit == nil || exit.Ending.ByProbe() {
		return false
	}
	exit.Init = true
	s.recordAgain(s.trace())
	s.endOwnRun(0)
	p := s.pod()
	p.Spec.InitContainers = []corev1.Container{{Name: s.record.Spec.ContainerName}}
	p.Spec.Containers = []corev1.Container{{Name: "main"}}
	p.Status.Phase = corev1.PodPending
	p.Status.InitContainerStatuses = p.Status.ContainerStatuses
	p.Status.ContainerStatuses = nil
	return true
}
