// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/crash/emptydir"
	"example.io/coredump/pkg/util/safetext"
)

// notWritten matches how a JVM reports that its heap dump has failed. It never overwrites a file,
// and its error then ends with fileExists.
var notWritten = regexp.MustCompile(`((?:Unable to create .+?|Dump file is incomplete): .*\S)`)

const fileExists = ": File exists"

// lastDump returns the path of the last heap dump that the log announces, or "". finished is true
// if the log shows that the dump is whole. failure is its error, or "".
func (s *setup) lastDump(r *Runtime) (file string, finished bool, failure string) {
	all := r.wrote.FindAllStringSubmatchIndex(s.log, -1)
	if all == nil {
		return "", false, lastMatch(notWritten, s.log)
	}
	last := all[len(all)-1]
	rest := s.log[last[1]:]
	file = s.log[last[2]:last[3]]
	if strings.Contains(rest, r.finished) {
		return file, true, ""
	}
	return file, false, lastMatch(notWritten, rest)
}

// keeps reports whether a directory is in an emptyDir that still has its files. The kubelet removes
// them when the pod has ended.
func (s *setup) keeps(dir string) bool {
	phase := s.pod.Status.Phase
	return s.inEmptyDir(dir) && s.pod.DeletionTimestamp == nil && phase != corev1.PodSucceeded && phase != corev1.PodFailed
}

// keepsAny reports whether the container mounts such an emptyDir.
func (s *setup) keepsAny() bool {
	return slices.ContainsFunc(s.container.VolumeMounts, func(m corev1.VolumeMount) bool { return s.keeps(m.MountPath) })
}

// saveFirst returns the line that precedes a change of a pod which can have a file in an emptyDir.
func saveFirst(file string) string {
	return "A change of the pod template deletes the files in its emptyDir volumes. If " + file + " is there, first save it with kubectl cp."
}

// isAtRisk reports whether the files in a directory last only as long as the pod.
func (s *setup) isAtRisk(dir string) bool { return s.keeps(dir) && dir != s.collected() }

// notWrittenNote returns the sentences for the failure of a heap dump, or "" if that is "".
func notWrittenNote(failure string) string {
	if failure == "" {
		return ""
	}
	return "The heap dump was not written. The log says: " + safetext.Shorten(safetext.Readable(failure), 260)
}

// rescueAdvice returns at most three lines that say how to save a heap dump. It returns nil unless
// the pod's own log shows one that is at risk. flags is Pod.ClusterFlags.
func (e *Explanation) rescueAdvice(r *Runtime, s *setup, flags string) []string {
	file, finished, failure := s.lastDump(r)
	dir := s.dumpDirectory(r)
	fact := "The heap dump is in an emptyDir."
	keep := "To keep it"
	switch ofThisPod := e.Log.IsOwnOrNewest() || e.Log.PodUID == e.crash.Spec.PodUID; {
	case !ofThisPod, file == "", !s.isAtRisk(dir):
		return nil
	case strings.HasSuffix(failure, fileExists):
		fact = notWrittenNote(failure) + ". That file can be an earlier heap dump."
		keep = "To keep that file"
	case !finished:
		return nil
	}
	warning := fact + " A change of the pod template deletes it."
	copies := "kubectl cp saves " + safetext.Line(path.Join(dir, path.Base(file)), 256) + " while the container runs, if its image has tar."
	if _, exists := s.pod.Annotations[coredump.CollectVolumeAnnotation]; exists {
		flags = " --overwrite" + flags
	}
	word := safetext.ShellWord(dir)
	command := fmt.Sprintf("kubectl annotate pod %s %s=%s -n %s%s",
		s.pod.Name, coredump.CollectVolumeAnnotation, word, s.pod.Namespace, flags)
	// Outputs cut or escape other lines, which would change their quotes.
	printable := len(word) <= 256 && (word == dir || safetext.IsPrintable(command))
	own, _ := emptydir.Of(s.pod, s.container, dir)
	if found, _ := emptydir.Find(s.pod, dir); found.Directory != own || !printable {
		return []string{warning, copies}
	}
	return []string{warning, keep + ", run " + command, "Nodes need capture.collectVolumes=true for that. Otherwise, " + copies}
}
