// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/crash/emptydir"
	"example.io/coredump/pkg/node/pod/admission"
)

// collectedVolume is what a pod wants to be collected.
type collectedVolume struct {
	emptydir.Collected
	// Files contains the result of admission.FilePatterns.
	Files []string
	// Invalid says what is wrong with the settings, and what to change.
	Invalid []admission.InvalidSetting
}

// collectedVolumeOf returns nil for a pod that does not try to have anything collected.
func collectedVolumeOf(p *corev1.Pod) *collectedVolume {
	v := &collectedVolume{}
	v.Files, v.Invalid = admission.FilePatterns(p.Annotations)
	v.Invalid = append(v.Invalid, admission.MisplacedCollectSettings(p.Annotations, p.Labels)...)
	value, named := p.Annotations[coredump.CollectVolumeAnnotation]
	switch {
	case named:
		var err error
		if v.Collected, err = emptydir.Find(p, value); err != nil {
			v.addProblem(coredump.CollectVolumeAnnotation, err.Error())
		}
	case len(v.Files) > 0:
		v.addProblem(coredump.CollectFilesAnnotation, "the pod also needs the annotation "+coredump.CollectVolumeAnnotation+
			" with the directory of the files, such as /dumps")
	case len(v.Invalid) == 0:
		return nil
	}
	return v
}

func (v *collectedVolume) addProblem(key, problem string) {
	v.Invalid = append(v.Invalid, admission.InvalidSetting{Where: admission.OnPod, Key: key, Problem: problem})
}
