// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/api/validate/content"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
)

const (
	debugContainer  = "debugger"
	targetContainer = "target"
	coreDir         = "/coredump"
	coreFile        = coreDir + "/core"
	targetDir       = "/target"
	// targetEnv is an environment variable that marks the container with the crashed image.
	// findRoot searches for it.
	targetEnv = "COREDUMP_DEBUG_TARGET"
	// podUser is the user of both containers, which can therefore access each other's files.
	podUser = 65532
	// spareTmpBytes fit into the debugger's /tmp, in addition to a copy of the core.
	spareTmpBytes = 1 << 30
	// maxPodAge limits the life of a pod that was not deleted.
	maxPodAge     = 8 * time.Hour
	deleteTimeout = 30 * time.Second
	// imageVolumesMinor is the first version 1.x of Kubernetes with image volumes by default.
	imageVolumesMinor = 35
)

// crashedImage returns the image that crashed, with its digest if that is known.
func crashedImage(d *v1alpha1.CoreDump) string {
	if id := strings.TrimPrefix(d.Spec.ImageID, "docker-pullable://"); strings.Contains(id, "@sha256:") {
		return id
	}
	return d.Spec.Image
}

// newPod returns a pod with the debugger and the crashed image. It is not root, and has no
// permissions in the cluster. o.imageAccess must not be auto.
func newPod(d *v1alpha1.CoreDump, image string, o *options) *corev1.Pod {
	restricted := &corev1.SecurityContext{
		AllowPrivilegeEscalation: new(false),
		ReadOnlyRootFilesystem:   new(true),
		Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
	}
	// The volume holds the core and the metadata of its file system.
	coreLimit := max(d.Status.Size, 0) + d.Status.Size/64 + 64<<20
	pod := &corev1.Pod{
		GenerateName: "coredump-debug-",
		Namespace:    d.Namespace,
		Labels:       map[string]string{"app.kubernetes.io/name": "coredump-debug"},
		Annotations:  map[string]string{coredump.DebugAnnotation: d.Name},
		Spec: corev1.PodSpec{
			Affinity:                      preferNode(d.Spec.NodeName),
			RestartPolicy:                 corev1.RestartPolicyNever,
			ActiveDeadlineSeconds:         new(int64(maxPodAge.Seconds())),
			TerminationGracePeriodSeconds: new(int64(0)),
			AutomountServiceAccountToken:  new(false),
			EnableServiceLinks:            new(false),
			SecurityContext: &corev1.PodSecurityContext{
				RunAsNonRoot: new(true), RunAsUser: new(int64(podUser)), RunAsGroup: new(int64(podUser)),
				FSGroup:        new(int64(podUser)),
				SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
			},
			Volumes: []corev1.Volume{emptyDir("core", coreLimit), emptyDir("tmp", coreLimit+spareTmpBytes)},
			Containers: []corev1.Container{{
				Name: debugContainer, Image: o.image,
				Command:         []string{"sh", "-c", fmt.Sprintf("exec sleep %.0f", maxPodAge.Seconds())},
				WorkingDir:      coreDir,
				Env:             []corev1.EnvVar{{Name: "HOME", Value: coreDir}},
				VolumeMounts:    []corev1.VolumeMount{{Name: "core", MountPath: coreDir}, {Name: "tmp", MountPath: "/tmp"}},
				SecurityContext: restricted,
				Resources:       o.resources,
			}},
		},
	}
	maps.Copy(pod.Labels, o.labels) // never those of the crashed pod, by which a Service would select this one
	for _, secret := range o.pullSecrets {
		pod.Spec.ImagePullSecrets = append(pod.Spec.ImagePullSecrets, corev1.LocalObjectReference{Name: secret})
	}
	if o.imageAccess == accessProcess {
		pod.Spec.ShareProcessNamespace = new(true)
		target := corev1.Container{
			Name: targetContainer, Image: image, Command: o.holdCommand,
			Env:             []corev1.EnvVar{{Name: targetEnv, Value: "1"}},
			SecurityContext: restricted,
			Resources:       idleResources(o.resources),
		}
		if slices.Equal(o.holdCommand, defaultHoldCommand) {
			provideSleep(&pod.Spec, &target, o.image)
		}
		pod.Spec.Containers = append(pod.Spec.Containers, target)
		return pod
	}
	source := &corev1.ImageVolumeSource{Reference: image, PullPolicy: corev1.PullIfNotPresent}
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "image", Image: source})
	debugger := &pod.Spec.Containers[0]
	mount := corev1.VolumeMount{Name: "image", MountPath: targetDir, ReadOnly: true}
	debugger.VolumeMounts = append(debugger.VolumeMounts, mount)
	return pod
}

// emptyDir returns a volume with a limit in bytes. Admission policies can require that limit.
func emptyDir(name string, limit int64) corev1.Volume {
	source := &corev1.EmptyDirVolumeSource{SizeLimit: resource.NewQuantity(limit, resource.BinarySI)}
	return corev1.Volume{Name: name, EmptyDir: source}
}

// preferNode returns a preference for the node of the crash, which has the image. It ignores
// invalid names, because the API server would reject the pod.
func preferNode(node string) *corev1.Affinity {
	if node == "" || len(content.IsLabelValue(node)) > 0 {
		return nil
	}
	term := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{
		Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{node},
	}}}
	return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{
			{Weight: 100, Preference: term},
		},
	}}
}

// The default resources of the debugger. A ResourceQuota can reject a pod without them.
var (
	defaultRequests = map[string]string{"cpu": "100m", "memory": "256Mi"}
	defaultLimits   = map[string]string{"cpu": "2", "memory": "4Gi"}
)

// podResources returns the resources of the debugger for the values of --requests and --limits.
func podResources(requests, limits map[string]string) (r corev1.ResourceRequirements, err error) {
	if r.Requests, err = resourceList(defaultRequests, requests); err != nil {
		return r, cli.Usagef("--requests: %w", err)
	}
	if r.Limits, err = resourceList(defaultLimits, limits); err != nil {
		return r, cli.Usagef("--limits: %w", err)
	}
	return r, nil
}

// resourceList adds the values of a flag to the defaults. The value 0 removes a default.
func resourceList(defaults, flag map[string]string) (corev1.ResourceList, error) {
	values := maps.Clone(defaults)
	maps.Copy(values, flag)
	list := corev1.ResourceList{}
	for name, value := range values {
		q, err := resource.ParseQuantity(value)
		if err != nil || q.Sign() < 0 {
			return nil, fmt.Errorf("%s=%.80q must be a quantity such as 500m or 2Gi", name, value)
		}
		if !q.IsZero() {
			list[corev1.ResourceName(name)] = q
		}
	}
	return list, nil
}

// idleResources returns the resources of a container that only sleeps next to the debugger: its
// limits are its requests. A ResourceQuota requires the same kinds of resources for all containers.
func idleResources(debugger corev1.ResourceRequirements) corev1.ResourceRequirements {
	r := *debugger.DeepCopy()
	for name, request := range r.Requests {
		if _, limited := r.Limits[name]; limited {
			r.Limits[name] = request
		}
	}
	return r
}
