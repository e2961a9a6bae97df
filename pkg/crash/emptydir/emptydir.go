// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package emptydir finds the directory from which a pod wants its dumps to be collected. The node
// collects there, and the plugin compares it with the directory to which a program writes. It reads
// only the spec of the pod.
package emptydir

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/util/safetext"
)

const (
	// annotationDefaultContainer names the container that kubectl logs and kubectl exec choose.
	annotationDefaultContainer = "kubectl.kubernetes.io/default-container"
	maxPathBytes               = 1024
)

// Directory is a directory in an emptyDir.
type Directory struct {
	// Volume is the name of the emptyDir.
	Volume string
	// Dir is the clean relative path in it, or "." for the whole volume.
	Dir string
}

// Collected is the directory with the dumps of a pod, or zero if nothing can be collected.
type Collected struct {
	Directory
	// Writers are the containers that can write to the directory, at least one. The one that
	// has most probably written a dump is first.
	Writers []string
	// ByDefault is true if the first writer is the default container. All dumps then belong to it.
	ByDefault bool
	// Shared is true if another container can write while the first writer runs. The run that has
	// written a file is then uncertain.
	Shared bool
	// PossibleWriters are the Writers, and the other containers that may be able to write there:
	// ephemeral ones, and those with a subPathExpr.
	PossibleWriters []string
}

// Find returns the directory for a value of coredump.CollectVolumeAnnotation. Errors are texts for
// the owner of the pod. With an error, the result is zero, unless it only seems to be the wrong
// directory. Find ignores white space around the value.
func Find(p *corev1.Pod, value string) (Collected, error) {
	var v Collected
	value = strings.TrimSpace(value)
	err := v.find(p, value)
	if dir := path.Clean(value); path.IsAbs(dir) && Plain(p, dir) != dir {
		err = fmt.Errorf("write %s instead, and let the program write directly there: the node takes %s as the exact name of a directory",
			safetext.Line(Plain(p, dir), 256), quote(value))
	}
	return v, err
}

// Of returns the directory behind an absolute path in a container. ok is false unless it is in a
// writable emptyDir.
func Of(p *corev1.Pod, c corev1.Container, dir string) (d Directory, ok bool) {
	at, err := locatePath(p, []corev1.Container{c}, dir)
	return at.Directory, err == nil
}

func (v *Collected) find(p *corev1.Pod, value string) error {
	containers := byPreference(p)
	at := location{Directory: Directory{value, "."}}
	var err error
	if path.IsAbs(value) {
		at, err = locatePath(p, containers, value)
	} else {
		err = checkEmptyDir(p, value)
	}
	if err != nil {
		return err
	}
	if p.Annotations[corev1.MirrorPodAnnotationKey] != "" {
		return fmt.Errorf("the volume %s belongs to a static pod: use another kind of pod", quote(at.Volume))
	}
	writes := func(m corev1.VolumeMount) bool { return m.SubPathExpr == "" && at.canBeWrittenThrough(m) }
	for _, c := range containers {
		switch {
		case c.Name == at.container:
			v.Writers = slices.Insert(v.Writers, 0, c.Name)
		case slices.ContainsFunc(c.VolumeMounts, writes):
			v.Writers = append(v.Writers, c.Name)
		}
	}
	const usePath = "name the path of the dumps in the container instead, such as /tmp"
	if len(v.Writers) == 0 {
		return fmt.Errorf("no container can write directly into the volume %s: mount it without readOnly. With a subPath, %s",
			quote(value), usePath)
	}
	v.Directory = at.Directory
	v.ByDefault = v.Writers[0] == p.Annotations[annotationDefaultContainer]
	for _, e := range p.Spec.EphemeralContainers {
		containers = append(containers, corev1.Container(e.EphemeralContainerCommon))
	}
	for _, c := range containers {
		if slices.ContainsFunc(c.VolumeMounts, at.canBeWrittenThrough) {
			v.PossibleWriters = append(v.PossibleWriters, c.Name)
		}
	}
	hasOther := func(mounts func(corev1.VolumeMount) bool) bool {
		return slices.ContainsFunc(containers, func(c corev1.Container) bool {
			return c.Name != v.Writers[0] && !podexit.RoleOf(p, c.Name).Init && slices.ContainsFunc(c.VolumeMounts, mounts)
		})
	}
	v.Shared = hasOther(at.canBeWrittenThrough)
	usesPart := func(m corev1.VolumeMount) bool { return m.Name == value && !m.ReadOnly && m.SubPath != "" }
	switch onlyInit := podexit.RoleOf(p, v.Writers[0]).Init; {
	case at.skipped != nil:
		return fmt.Errorf("the node collects only for container %s, because %w", at.container, at.skipped)
	case onlyInit && at.container != "":
		return fmt.Errorf("only the init container %s has %s in a writable emptyDir: mount one there in the other containers too",
			at.container, quote(value))
	case onlyInit && hasOther(usesPart):
		return fmt.Errorf("only an init container can write directly into the volume %s: %s", quote(value), usePath)
	}
	return nil
}

// byPreference returns the containers of a pod. The default container is first, and init containers
// are last.
func byPreference(p *corev1.Pod) []corev1.Container {
	containers := slices.Concat(p.Spec.Containers, p.Spec.InitContainers)
	isDefault := func(c corev1.Container) bool { return c.Name == p.Annotations[annotationDefaultContainer] }
	if i := slices.IndexFunc(containers, isDefault); i > 0 {
		return slices.Concat(containers[i:i+1], containers[:i], containers[i+1:])
	}
	return containers
}

func checkEmptyDir(p *corev1.Pod, name string) error {
	switch i := slices.IndexFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == name }); {
	case i < 0:
		return fmt.Errorf("the pod has no volume %s: must be the name of an emptyDir in spec.volumes, or an absolute path in one", quote(name))
	case p.Spec.Volumes[i].EmptyDir == nil:
		return fmt.Errorf("the volume %s is not an emptyDir: mount an emptyDir for the dumps, and name its path", quote(name))
	}
	return nil
}

// location is the result of a search for a directory.
type location struct {
	Directory
	// container is the one in which a path was looked up, or "".
	container string
	// skipped says why a preferred container that can write to the path was not chosen, or is nil.
	skipped error
}

// canBeWrittenThrough reports whether a container with a mount may be able to write to the
// directory. The value of a subPathExpr is unknown, but it is never the whole volume.
func (l location) canBeWrittenThrough(m corev1.VolumeMount) bool {
	_, contains := below(path.Join("/", m.SubPath), path.Join("/", l.Dir))
	if m.SubPathExpr != "" {
		contains = l.Dir != "."
	}
	return m.Name == l.Volume && !m.ReadOnly && contains
}

// locatePath returns the location of an absolute path in the first container that has it in a
// writable emptyDir.
func locatePath(p *corev1.Pod, containers []corev1.Container, dir string) (location, error) {
	isDots := func(part string) bool { return part == "." || part == ".." }
	if len(dir) > maxPathBytes || strings.ContainsRune(dir, 0) || slices.ContainsFunc(strings.Split(dir, "/"), isDots) {
		return location{}, fmt.Errorf("%s must be a path of at most %d bytes without . and .., such as /dumps", quote(dir), maxPathBytes)
	}
	var first, skipped error
	for _, c := range containers {
		m, rest := innermostMount(c.VolumeMounts, path.Clean(dir))
		if m == nil {
			continue
		}
		var problem string
		switch {
		case checkEmptyDir(p, m.Name) != nil:
			problem = "is not an emptyDir: mount an emptyDir there"
		case m.ReadOnly:
			problem = "is mounted with readOnly: mount it writable"
		case m.SubPathExpr != "":
			problem = "is mounted with subPathExpr: use subPath, or mount another emptyDir there"
		default:
			return location{Directory{m.Name, path.Join(".", m.SubPath, rest)}, c.Name, skipped}, nil
		}
		err := fmt.Errorf("%s is in the volume %s of container %s, which %s", quote(dir), m.Name, c.Name, problem)
		first = cmp.Or(first, err)
		if !m.ReadOnly {
			skipped = cmp.Or(skipped, err)
		}
	}
	return location{}, cmp.Or(first, fmt.Errorf("%s is not in a volume of any container: mount an emptyDir there", quote(dir)))
}

// innermostMount returns the mount that contains a clean absolute path, and the rest of that path.
// It returns nil if there is none.
func innermostMount(mounts []corev1.VolumeMount, dir string) (found *corev1.VolumeMount, rest string) {
	for i, m := range mounts {
		if r, contains := below(path.Join("/", m.MountPath), dir); contains && (found == nil || len(r) < len(rest)) {
			found = &mounts[i]
			rest = r
		}
	}
	return found, rest
}

// below returns the part of a path below a directory, and whether the path is that directory or is
// in it. Both must be clean and absolute.
func below(dir, name string) (rest string, ok bool) {
	return strings.CutPrefix(name+"/", strings.TrimSuffix(dir, "/")+"/")
}

func quote(value string) string { return safetext.Quote(value, 64) }
