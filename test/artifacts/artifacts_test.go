// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package artifacts tests the manifests, the policies of the store, and their documentation.
package artifacts

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/pkg/storage/drivers/s3"
)

const namespace = "coredump-system"

// overlays are the directories that users apply.
var overlays = []string{"overlays/self-signed", "overlays/cert-manager"}

var programs = []string{"nodehandler", "apiserver", "gc"}

func TestOverlays(t *testing.T) {
	t.Parallel()
	for _, overlay := range overlays {
		t.Run(overlay, func(t *testing.T) {
			all := build(t, overlay)
			checkSecurity(t, all)
			checkAvailability(t, all)
			checkRoles(t, all)
			checkNetwork(t, all)
			checkConfiguration(t, all)
			checkFlags(t, all)
		})
	}
}

func TestSharedDirectoryIsReadOnlyForAPIServer(t *testing.T) {
	t.Parallel()
	all := build(t, "overlays/self-signed", "file-store")
	for _, p := range programs {
		spec := pod(t, all, p).Spec
		if !slices.ContainsFunc(spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ReadOnly == (p == "apiserver")
		}) || !slices.ContainsFunc(spec.Containers[0].VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == "/store" && m.ReadOnly == (p == "apiserver") }) {
			t.Errorf("%s: volumes %v, mounts %v", p, spec.Volumes, spec.Containers[0].VolumeMounts)
		}
	}
}

// checkSecurity checks that each program has only the privileges that it needs.
func checkSecurity(t *testing.T, all objects) {
	for _, p := range programs {
		template := pod(t, all, p)
		spec := template.Spec
		if p != "nodehandler" {
			checkRestricted(t, template)
		}
		c := spec.Containers[0].SecurityContext
		if len(spec.Containers) != 1 || len(spec.InitContainers) != 0 {
			t.Errorf("%s: %d containers, %d init containers", p, len(spec.Containers), len(spec.InitContainers))
		}
		if c.ReadOnlyRootFilesystem == nil || !*c.ReadOnlyRootFilesystem {
			t.Errorf("%s: the root file system is writable", p)
		}
		if c.AllowPrivilegeEscalation == nil || *c.AllowPrivilegeEscalation || c.Privileged != nil {
			t.Errorf("%s: privilege escalation is allowed", p)
		}
		if !slices.Equal(c.Capabilities.Drop, []corev1.Capability{"ALL"}) {
			t.Errorf("%s: drops %v", p, c.Capabilities.Drop)
		}
		if want := map[string][]corev1.Capability{"nodehandler": {"DAC_OVERRIDE", "FOWNER", "LEASE", "SETGID", "SETUID"}}[p]; !slices.Equal(c.Capabilities.Add, want) {
			t.Errorf("%s: adds %v, want %v", p, c.Capabilities.Add, want)
		}
		if spec.HostPID || spec.HostNetwork || spec.HostIPC {
			t.Errorf("%s: shares namespaces of the host", p)
		}
		if spec.SecurityContext.SeccompProfile == nil ||
			spec.SecurityContext.SeccompProfile.Type != corev1.SeccompProfileTypeRuntimeDefault {
			t.Errorf("%s: no seccomp profile", p)
		}
		if p == "nodehandler" {
			checkMounts(t, spec)
		}
		if memory := spec.Containers[0].Resources.Limits.Memory(); memory.IsZero() {
			t.Errorf("%s: no limit on memory", p)
		}
	}
	if limit := pod(t, all, "nodehandler").Spec.Containers[0].Resources.Limits.Memory(); limit.Value() != 256<<20 {
		t.Errorf("nodehandler: limit on memory is %v", limit)
	}
	for _, sa := range list[*corev1.ServiceAccount](all) {
		if sa.AutomountServiceAccountToken == nil || *sa.AutomountServiceAccountToken {
			t.Errorf("%s: the token is mounted automatically", sa.Name)
		}
	}
}

// checkRestricted checks that a pod complies with the Pod Security level "restricted".
func checkRestricted(t *testing.T, pod corev1.PodTemplateSpec) {
	t.Helper()
	evaluator, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range evaluator.EvaluatePod(api.LevelVersion{Level: api.LevelRestricted, Version: api.LatestVersion()}, &pod.ObjectMeta, &pod.Spec) {
		if !r.Allowed {
			t.Errorf("%s is not restricted: %s: %s", pod.Spec.Containers[0].Name, r.ForbiddenReason, r.ForbiddenDetail)
		}
	}
}

// checkAvailability checks replicas, probes and timeouts. Without the aggregated API, no namespace
// can be deleted.
func checkAvailability(t *testing.T, all objects) {
	d := get[*appsv1.Deployment](t, all, "coredump-apiserver")
	if *d.Spec.Replicas != 2 || d.Spec.Strategy.RollingUpdate.MaxUnavailable.IntValue() != 0 {
		t.Errorf("%d replicas, %v unavailable", *d.Spec.Replicas, d.Spec.Strategy.RollingUpdate.MaxUnavailable)
	}
	for _, b := range list[*policyv1.PodDisruptionBudget](all) {
		if b.Spec.MaxUnavailable.IntValue() != 1 ||
			!selects(t, labels.Set(b.Spec.Selector.MatchLabels), d.Spec.Template.Labels) {
			t.Errorf("disruption budget %v", b.Spec)
		}
	}
	spec := d.Spec.Template.Spec
	if len(spec.TopologySpreadConstraints) == 0 {
		t.Error("replicas are not spread")
	}
	const shutdownDelay = 5 * time.Second
	if drain := duration(t, spec.Containers[0].Args, "--drain-timeout="); time.Duration(*spec.TerminationGracePeriodSeconds)*time.Second < drain+shutdownDelay {
		t.Errorf("apiserver is killed after %ds, downloads can take %v", *spec.TerminationGracePeriodSeconds, drain)
	}
	node := pod(t, all, "nodehandler").Spec
	if grace := duration(t, node.Containers[0].Args, "--shutdown-grace="); time.Duration(*node.TerminationGracePeriodSeconds)*time.Second <= grace {
		t.Errorf("nodehandler is killed after %ds, uploads can take %v", *node.TerminationGracePeriodSeconds, grace)
	}
	cron := get[*batchv1.CronJob](t, all, "coredump-gc").Spec
	if cron.ConcurrencyPolicy != batchv1.ForbidConcurrent {
		t.Errorf("gc: %s", cron.ConcurrencyPolicy)
	}
	if ttl := cron.JobTemplate.Spec.TTLSecondsAfterFinished; ttl == nil || *ttl != 24*60*60 {
		t.Errorf("the Jobs of gc have ttlSecondsAfterFinished %s, want a day", jsonText(t, ttl))
	}
	if limit := duration(t, pod(t, all, "gc").Spec.Containers[0].Args, "--timeout="); time.Duration(*cron.JobTemplate.Spec.ActiveDeadlineSeconds)*time.Second <= limit {
		t.Errorf("gc is killed after %ds, but can take %v", *cron.JobTemplate.Spec.ActiveDeadlineSeconds, limit)
	}
	for _, p := range programs {
		c := pod(t, all, p).Spec.Containers[0]
		if p != "gc" && (c.StartupProbe == nil || c.LivenessProbe == nil || c.ReadinessProbe == nil) {
			t.Errorf("%s: probes are missing", p)
		}
	}
}

func duration(t *testing.T, args []string, flag string) time.Duration {
	t.Helper()
	for _, a := range args {
		if value, ok := strings.CutPrefix(a, flag); ok {
			d, err := time.ParseDuration(value)
			if err != nil {
				t.Fatal(err)
			}
			return d
		}
	}
	t.Fatalf("no %s among %q", flag, args)
	return 0
}

func selects(t *testing.T, selector, of labels.Set) bool {
	t.Helper()
	return labels.SelectorFromSet(selector).Matches(of)
}

// checkNetwork checks that only the required connections are allowed.
func checkNetwork(t *testing.T, all objects) {
	deny := get[*networkingv1.NetworkPolicy](t, all, "default-deny").Spec
	if len(deny.Ingress) != 0 || len(deny.Egress) != 0 || len(deny.PolicyTypes) != 2 {
		t.Errorf("default-deny is %+v", deny)
	}
	for _, p := range programs {
		if !selects(t, deny.PodSelector.MatchLabels, pod(t, all, p).Labels) {
			t.Errorf("default-deny does not apply to %s", p)
		}
		var in, out int
		for _, np := range list[*networkingv1.NetworkPolicy](all) {
			if !selects(t, np.Spec.PodSelector.MatchLabels, pod(t, all, p).Labels) {
				continue
			}
			in = in + len(np.Spec.Ingress)
			out = out + len(np.Spec.Egress)
			for _, rule := range np.Spec.Ingress {
				if len(rule.Ports) == 0 {
					t.Errorf("%s allows all ports", np.Name)
				}
			}
		}
		if want := map[string]int{"nodehandler": 1, "apiserver": 1}[p]; in != want || out != 1 {
			t.Errorf("%s: %d ingress and %d egress rules", p, in, out)
		}
	}
}

// checkConfiguration checks that all programs use the same store, each with its own credentials.
func checkConfiguration(t *testing.T, all objects) {
	ns := get[*corev1.Namespace](t, all, namespace)
	if ns.Labels["pod-security.kubernetes.io/enforce"] != "privileged" { // the node handler's hostPath
		t.Errorf("namespace has labels %v", ns.Labels)
	}
	config := get[*corev1.ConfigMap](t, all, "coredump")
	// Anyone can own the bucket of a default. Without the variable, Kubernetes would not expand it.
	if url, set := config.Data["COREDUMP_STORE"]; url != "" || !set {
		t.Errorf("the store is %q (set: %t), want an empty value", url, set)
	}
	for _, p := range programs {
		c := pod(t, all, p).Spec.Containers[0]
		if !slices.Contains(c.Args, "--store=$(COREDUMP_STORE)") {
			t.Errorf("%s: arguments %q", p, c.Args)
		}
		if len(c.EnvFrom) != 1 || c.EnvFrom[0].ConfigMapRef == nil || c.EnvFrom[0].ConfigMapRef.Name != config.Name {
			t.Errorf("%s: environment from %v", p, c.EnvFrom)
		}
		checkCredentials(t, p, pod(t, all, p).Spec)
		// "make push" and "make images" use the same names.
		if want := image.Registry + "/" + p + ":" + image.Version; c.Image != want {
			t.Errorf("%s: image %s, want %s", p, c.Image, want)
		}
	}
}

// checkCredentials checks that the Secret of the program is mounted as files. Environment variables
// would not change with the Secret.
func checkCredentials(t *testing.T, program string, spec corev1.PodSpec) {
	t.Helper()
	c := spec.Containers[0]
	env := map[string]string{}
	for _, e := range c.Env {
		env[e.Name] = e.Value
	}
	dir := env[s3.CredentialsDirEnv]
	if dir == "" || env["AWS_SHARED_CREDENTIALS_FILE"] != dir+"/credentials" {
		t.Errorf("%s: credentials in %q and %q", program, dir, env["AWS_SHARED_CREDENTIALS_FILE"])
	}
	mounted := false
	for _, m := range c.VolumeMounts {
		for _, v := range spec.Volumes {
			if m.MountPath == dir && m.Name == v.Name && m.ReadOnly && m.SubPath == "" && v.Secret != nil {
				mounted = v.Secret.SecretName == "coredump-"+program+"-s3" && *v.Secret.Optional
			}
		}
	}
	if !mounted {
		t.Errorf("%s: its Secret is not mounted at %s: %v", program, dir, c.VolumeMounts)
	}
}

// kubectl runs this program to complete the arguments of the plugin.
func TestCompletionProgramPassesItsArguments(t *testing.T) {
	bin := t.TempDir()
	if err := os.WriteFile(bin+"/kubectl", []byte("#!/bin/sh\nprintf '%s\\n' \"$@\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	out, err := exec.CommandContext(t.Context(), "krew/kubectl_complete-coredump", "info", "-n", "a b", "").Output()
	if want := "coredump\n__complete\ninfo\n-n\na b\n\n"; err != nil || string(out) != want {
		t.Errorf("%q, %v, want %q", out, err, want)
	}
}
