// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestHelmDoesNotPrintASecretInTheStoreURL(t *testing.T) {
	t.Parallel()
	const url = "://coredumps?endpoint=https://key:SECRET@store.example.com"
	for _, values := range []string{quickStart, trial} {
		if text := notes(t, values+",store.url=s3"+url); strings.Contains(text, "SECRET") {
			t.Errorf("with %s, the notes contain the secret, want only the name store.url: %s", values, text)
		}
	}
	out, err := helm(t, "template", chart, "--set=image.registry=coredump.invalid,tls.existingSecret=tls,store.url=S3"+url).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "store.url is invalid") || strings.Contains(string(out), "SECRET") {
		t.Errorf("helm template with an invalid scheme returns %v, want an error that only names store.url:\n%s", err, out)
	}
}

func TestClaimIsMountedWithoutTheParametersOfTheURL(t *testing.T) {
	t.Parallel()
	all := render(t, "--set=store.url=file:///store?verify=false,store.existingClaim=coredump-store")
	mounts := pod(t, all, "gc").Spec.Containers[0].VolumeMounts
	if !slices.ContainsFunc(mounts, func(m corev1.VolumeMount) bool { return m.MountPath == "/store" }) {
		t.Errorf("gc has the mounts %v, want one at /store", mounts)
	}
}
