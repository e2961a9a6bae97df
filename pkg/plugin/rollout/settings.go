// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Labels and annotations that describe a version, and do not configure it.
const (
	versionLabel  = "app.kubernetes.io/version"
	changeCause   = "kubernetes.io/change-cause"
	restartedAt   = "kubectl.kubernetes.io/restartedAt" // set by kubectl rollout restart
	imageSource   = "org.opencontainers.image.source"
	imageRevision = "org.opencontainers.image.revision"
)

// settings contains parts of a pod template by their names for users, such as "env MODE".
type settings map[string]setting

type setting struct {
	// private is only compared, and never shown.
	private any
	// public is a quantity or the name of an object, if the setting has one.
	public string
}

// ofFields returns a private setting for each field of a struct, by its name in manifests. Fields
// that Kubernetes adds later therefore reveal no value.
func ofFields(object any, except ...string) settings {
	fields, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(object) // API types are convertible
	s := settings{}
	for name, value := range fields {
		if !slices.Contains(except, name) {
			s[name] = setting{private: value}
		}
	}
	return s
}

func ofContainer(c corev1.Container) settings {
	s := ofFields(&c, "image", "args", "env", "envFrom", "resources")
	s["arguments"] = setting{private: c.Args}
	s["resource claims"] = setting{private: c.Resources.Claims}
	for _, e := range c.Env {
		var object string
		if from := e.ValueFrom; from != nil && from.SecretKeyRef != nil {
			object = "(Secret " + from.SecretKeyRef.Name + ")"
		} else if from != nil && from.ConfigMapKeyRef != nil {
			object = "(ConfigMap " + from.ConfigMapKeyRef.Name + ")"
		}
		s["env "+e.Name] = setting{e, object}
	}
	for _, e := range c.EnvFrom {
		if e.SecretRef != nil {
			s["env from Secret "+e.SecretRef.Name] = setting{private: e}
		} else if e.ConfigMapRef != nil {
			s["env from ConfigMap "+e.ConfigMapRef.Name] = setting{private: e}
		}
	}
	for name, quantity := range c.Resources.Limits {
		s[string(name)+" limit"] = setting{public: quantity.String()}
	}
	for name, quantity := range c.Resources.Requests {
		s[string(name)+" request"] = setting{public: quantity.String()}
	}
	return s
}

func ofPod(p corev1.PodSpec) settings {
	s := ofFields(&p, "containers", "initContainers", "volumes", "serviceAccount") // repeats serviceAccountName
	for _, v := range p.Volumes {
		var object string
		if v.Secret != nil {
			object = "(Secret " + v.Secret.SecretName + ")"
		} else if v.ConfigMap != nil {
			object = "(ConfigMap " + v.ConfigMap.Name + ")"
		}
		s["volume "+v.Name] = setting{v, object}
	}
	return s
}

// describes reports whether a label or an annotation says which version or commit a pod has.
func describes(key string) bool {
	return slices.Contains([]string{versionLabel, changeCause, imageSource, imageRevision}, key)
}

// configures reports whether a label or an annotation is a setting.
func configures(key string) bool {
	return !describes(key) && !slices.Contains([]string{appsv1.DefaultDeploymentUniqueLabelKey, argoLabel, restartedAt}, key)
}

func ofMetadata(t *corev1.PodTemplateSpec, wanted func(key string) bool) settings {
	s := settings{}
	for kind, values := range map[string]map[string]string{"label ": t.Labels, "annotation ": t.Annotations} {
		for key, value := range values {
			if wanted(key) {
				s[kind+key] = setting{private: value}
			}
		}
	}
	return s
}
