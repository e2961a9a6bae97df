// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/crash/emptydir"
	"example.io/coredump/pkg/crash/podexit"
)

// setup is what the spec and the log show about the settings of a container.
type setup struct {
	// pod and container are empty if the pod is unknown.
	pod       *corev1.Pod
	container corev1.Container
	log       string
	// settings contains the log, the environment and the command line. Later settings win.
	settings string
}

// newSetup returns the setup of a container. pod can be nil.
func newSetup(pod *corev1.Pod, container string, log []byte) *setup {
	s := &setup{pod: &corev1.Pod{}, log: string(log)}
	if pod != nil {
		s.pod = pod
	}
	for _, c := range slices.Concat(s.pod.Spec.InitContainers, s.pod.Spec.Containers) {
		if c.Name == container {
			s.container = c
		}
	}
	words := []string{s.log} // Java logs the options of its environment
	for _, v := range s.container.Env {
		words = append(words, v.Name+"="+v.Value)
	}
	s.settings = strings.Join(slices.Concat(words, s.container.Command, s.container.Args), " ")
	return s
}

// isKnown reports whether the spec of the container is known.
func (s *setup) isKnown() bool { return s.container.Name != "" }

// memoryLimit returns the limit of the container or of its pod in bytes, or 0.
func (s *setup) memoryLimit() int64 { return podexit.MemoryLimit(s.pod, &s.container) }

// has reports whether a setting is shown. Any number above 0 counts for a setting that ends in =1.
func (s *setup) has(setting string) bool {
	if name, isSwitch := strings.CutSuffix(setting, "=1"); isSwitch {
		return strings.TrimLeft(s.value(name), "0") != ""
	}
	return strings.Contains(s.settings, setting)
}

// value returns the value of a setting, or "". Node.js also accepts underscores in place of dashes.
func (s *setup) value(name string) string {
	name = strings.ReplaceAll(regexp.QuoteMeta(name), "-", "[-_]")
	return lastMatch(regexp.MustCompile(name+`[= ]"?([^\s"']+)`), s.settings)
}

// lastMatch returns the first group of the last match of a pattern, or "".
func lastMatch(pattern *regexp.Regexp, text string) string {
	all := pattern.FindAllStringSubmatch(text, -1)
	if all == nil {
		return ""
	}
	return all[len(all)-1][1]
}

// sharesProcesses reports whether no container of the pod has PID 1.
func (s *setup) sharesProcesses() bool {
	spec := &s.pod.Spec
	return spec.HostPID || spec.ShareProcessNamespace != nil && *spec.ShareProcessNamespace
}

// dumpDirectory returns the directory to which a runtime writes its heap dump. The result is
// relative if that depends on the working directory of the image.
func (s *setup) dumpDirectory(r *Runtime) string {
	dir := r.defaultDirectory
	written := lastMatch(r.wrote, s.log)
	switch chosen := s.value(r.pathSetting); {
	case written != "":
		dir = path.Dir(written)
	case chosen == "":
	case r.file != "", path.Ext(chosen) != "": // Java accepts a file or a directory
		dir = path.Dir(chosen)
	default:
		dir = chosen
	}
	if path.IsAbs(dir) {
		return path.Clean(dir)
	}
	return path.Join(s.container.WorkingDir, dir)
}

// inEmptyDir reports whether a directory of the container is in a writable emptyDir.
func (s *setup) inEmptyDir(dir string) bool {
	_, ok := emptydir.Of(s.pod, s.container, dir)
	return ok && path.IsAbs(dir)
}

// noDirectory matches how a JVM reports that the directory of its heap dump is missing. The second
// error is for a path that ends with a slash.
var noDirectory = regexp.MustCompile(`Unable to create .+: (No such file or|Is a) directory`)

// exists reports whether a directory of the container is known to exist. No runtime creates it, and
// Java writes a file with its name instead.
func (s *setup) exists(r *Runtime, dir string) bool {
	wroteThere := r.wrote.MatchString(s.log) && s.dumpDirectory(r) == dir && !noDirectory.MatchString(s.log)
	return wroteThere || emptydir.IsMountPoint(s.container, dir) || dir == path.Clean(s.container.WorkingDir)
}

// targetDirectory returns the directory to which a runtime should write its heap dump.
func (s *setup) targetDirectory(r *Runtime) string {
	dir := cmp.Or(s.collected(), s.proposedDirectory(s.dumpDirectory(r)))
	if s.exists(r, dir) {
		return dir
	}
	return emptydir.Plain(s.pod, dir)
}

// usualDirectory is the directory for dumps in the manual.
const usualDirectory = "/dumps"

// proposedDirectory returns the directory for the heap dumps of a pod that collects none so far.
// That is the current one if it has room. Otherwise an emptyDir there hides no files.
func (s *setup) proposedDirectory(current string) string {
	isUsual := func(m corev1.VolumeMount) bool { return path.Clean(m.MountPath) == usualDirectory }
	switch {
	case s.hasRoom(current):
		return current
	case s.hasRoom(usualDirectory), !slices.ContainsFunc(s.container.VolumeMounts, isUsual):
		return usualDirectory
	}
	return "/heap-dumps"
}

// hasRoom reports whether a directory is in an emptyDir in which a heap dump does not end the pod.
// A dump in memory causes an OOM kill, and one above the sizeLimit an eviction. The dump can need
// twice the heap.
func (s *setup) hasRoom(dir string) bool {
	d, _ := emptydir.Of(s.pod, s.container, dir)
	memory := s.memoryLimit()
	return s.inEmptyDir(dir) && slices.ContainsFunc(s.pod.Spec.Volumes, func(v corev1.Volume) bool {
		if v.Name != d.Volume || v.EmptyDir.Medium != corev1.StorageMediumDefault {
			return false
		}
		return v.EmptyDir.SizeLimit == nil || memory > 0 && v.EmptyDir.SizeLimit.Value() >= 2*memory
	})
}

// collected returns the directory of the container that the node collects, or "".
func (s *setup) collected() string {
	value := s.pod.Annotations[coredump.CollectVolumeAnnotation]
	collected, _ := emptydir.Find(s.pod, value) // an Event has the error
	paths := []string{path.Clean(strings.TrimSpace(value))}
	for _, m := range s.container.VolumeMounts {
		paths = append(paths, path.Clean(m.MountPath))
	}
	for _, dir := range paths {
		if d, ok := emptydir.Of(s.pod, s.container, dir); ok && d == collected.Directory {
			return dir
		}
	}
	return ""
}
