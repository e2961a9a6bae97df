// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package emptydir

import (
	"path"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// unlikelyDirectory matches a name with a pattern, a variable, or the extension of a dump.
var unlikelyDirectory = regexp.MustCompile(`[*?[{%$]|.\.(hprof|phd|heapsnapshot|core|dmp|dump|jfr|gz|zst)$`)

// IsMountPoint reports whether a container mounts a volume at a clean absolute path.
func IsMountPoint(c corev1.Container, dir string) bool {
	m, rest := innermostMount(c.VolumeMounts, dir)
	return m != nil && rest == ""
}

// Plain returns the directory that a clean absolute path probably means, such as /dumps for
// /dumps/*.hprof. It cuts the path before a pattern, a variable or the name of a dump. It always
// keeps the first name, and the mount points of the pod.
func Plain(p *corev1.Pod, name string) string {
	if len(name) > maxPathBytes {
		return name
	}
	containers := byPreference(p)
	plain := name
	for dir := name; len(path.Dir(dir)) > 1; dir = path.Dir(dir) {
		if slices.ContainsFunc(containers, func(c corev1.Container) bool { return IsMountPoint(c, dir) }) {
			break
		}
		if unlikelyDirectory.MatchString(path.Base(dir)) {
			plain = path.Dir(dir)
		}
	}
	return plain
}
