// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	apiserver "example.io/coredump/cmd/apiserver/app"
	gc "example.io/coredump/cmd/gc/app"
	nodehandler "example.io/coredump/cmd/nodehandler/app"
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

// The base of kustomize has an empty URL.
func TestProgramsRefuseAnEmptyStore(t *testing.T) {
	code := 0
	for _, c := range []struct {
		cmd  *cobra.Command
		args []string
	}{
		{apiserver.NewCommand(t.Context()), nil},
		{nodehandler.NewCommand(t.Context()), []string{"--capture=file", t.TempDir()}},
		{gc.New().Command(&code), nil},
	} {
		c.cmd.SetArgs(append(c.args, "--store="))
		c.cmd.SetErr(io.Discard)
		if err := c.cmd.ExecuteContext(t.Context()); err == nil || !strings.Contains(err.Error(), "--store") {
			t.Errorf("%s returns %v, want an error about --store", c.cmd.Name(), err)
		}
	}
}
