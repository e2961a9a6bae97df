// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// These are the values for the store of quickStart, with an emptyDir and with a volume.
const (
	trial      = "quickStart.enabled=true,quickStart.temporary=true,capture.mode=none"
	quickStart = "quickStart.enabled=true"
)

func TestTemporaryStoreIsLargerThanTheLimitsOfGC(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]struct{ size, total, namespace string }{
		"capture.exitLogs=true":                                      {"2Gi", "256Mi", "64Mi"},
		"quickStart.temporarySize=64Mi":                              {"64Mi", "8Mi", "2Mi"},
		"retention.maxBytes=100M,retention.maxBytesPerNamespace=0Gi": {"2Gi", "100M", "64Mi"},
	} {
		all := render(t, "--set="+trial+","+values)
		spec := get[*appsv1.StatefulSet](t, all, "coredump-quick-start").Spec
		limited := slices.ContainsFunc(spec.Template.Spec.Volumes, func(v corev1.Volume) bool {
			return v.Name == "data" && v.EmptyDir.SizeLimit.String() == want.size
		})
		if !limited || spec.VolumeClaimTemplates != nil {
			t.Errorf("with %s, the store is %v, want an emptyDir of %s and no claim", values, spec, want.size)
		}
		args := pod(t, all, "gc").Spec.Containers[0].Args
		for _, arg := range []string{"--max-bytes=" + want.total, "--max-bytes-per-namespace=" + want.namespace, "--max-delete-percent=100"} {
			if !slices.Contains(args, arg) {
				t.Errorf("with %s, gc has the arguments %q, want %s", values, args, arg)
			}
		}
	}
}

// --reuse-values keeps quickStart.temporary when a bucket replaces the trial.
func TestTemporaryDoesNotLimitOtherStores(t *testing.T) {
	t.Parallel()
	got := programArgs(t, render(t, "--set=quickStart.temporary=true"))
	if want := programArgs(t, render(t)); !slices.Equal(got, want) {
		t.Errorf("the programs have the arguments %q, want %q", got, want)
	}
}

func TestTemporaryStoreIsRefusedWithCores(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"pipe", "socket", "file"} {
		checkRejected(t, map[string]string{
			"image.registry=coredump.invalid," + trial + ",capture.mode=" + mode: "--set quickStart.temporary=false.",
		})
	}
	checkRejected(t, map[string]string{"image.registry=coredump.invalid,capture.collectVolumes=true," + trial: "heap dumps would fill"})
}

func TestQuickStartDerivesItsLimitFromItsVolume(t *testing.T) {
	for values, want := range map[string]string{
		"quickStart.enabled=true":                      "15Gi",
		"quickStart.enabled=true,quickStart.size=10Gi": "7680Mi",
		"quickStart.enabled=true,quickStart.size=2Ti":  "1536Gi",
		"quickStart.enabled=true,quickStart.size=3Ti":  "2Ti",
		"quickStart.enabled=true,retention.maxBytes=0": "0",
		"quickStart.size=10Gi":                         "2Ti",
	} {
		t.Run(values, func(t *testing.T) {
			t.Parallel() // it mostly waits for Helm
			if args := programArgs(t, render(t, "--set="+values)); !slices.Contains(args, "--max-bytes="+want) {
				t.Errorf("the programs have the arguments %q, want --max-bytes=%s", args, want)
			}
		})
	}
}

// The volume can be larger than quickStart.size, so that value must not delete dumps.
func TestChartDoesNotLowerTheLimitsForAVolume(t *testing.T) {
	t.Parallel()
	got := programArgs(t, render(t, "--set=quickStart.enabled=true,retention.maxBytes=80Gi"))
	if want := programArgs(t, render(t, "--set=retention.maxBytes=80Gi")); !slices.Equal(got, want) {
		t.Errorf("the programs have the arguments %q, want %q", got, want)
	}
}

func TestNotesSayThatTheStoreIsTemporary(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{trial: true, quickStart + ",capture.mode=none": false} {
		text := notes(t, values)
		for _, phrase := range []string{"The store is temporary", "kubectl delete statefulset"} {
			if got := strings.Contains(text, phrase); got != want {
				t.Errorf("with %s, the notes contain %q: %t, want %t", values, phrase, got, want)
			}
		}
	}
}

func TestEgressAllowsTheUsualPortsOfKubeAPIServer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		all  objects
		want []int32
	}{
		"Helm":        {render(t), []int32{53, 53, 443, 6443, 8443, 16443}},
		"kustomize":   {build(t, "overlays/self-signed"), []int32{53, 53, 443, 6443, 8443, 16443}},
		"an own list": {render(t, "--set=networkPolicy.egressPorts={443,6443}"), []int32{53, 53, 443, 6443}},
	} {
		var got []int32
		for _, p := range get[*networkingv1.NetworkPolicy](t, c.all, "egress").Spec.Egress[0].Ports {
			got = append(got, p.Port.IntVal)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("with %s, the policy allows the ports %v, want %v", name, got, c.want)
		}
	}
}
