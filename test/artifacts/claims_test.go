// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"os"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.io/coredump/test/required"
)

// admissionObjects returns the policy and the binding with a name as JSON.
func admissionObjects(t *testing.T, all objects, name string) (found []string) {
	t.Helper()
	for _, u := range list[*unstructured.Unstructured](all) {
		if strings.HasPrefix(u.GetKind(), "ValidatingAdmissionPolicy") && u.GetName() == name {
			found = append(found, jsonText(t, u))
		}
	}
	return found
}

// The integration tests check what the policy refuses.
func TestChartHasThePolicyForClaimsInModeFile(t *testing.T) {
	t.Parallel()
	example, err := os.ReadFile("examples/claim-policy.yaml")
	required.NoError(t, err)
	policy := admissionObjects(t, decode(t, []byte(strings.ReplaceAll(string(example), "coredump-claims", "coredump-volumes"))), "coredump-volumes")
	if len(policy) != 2 {
		t.Fatalf("the example has the objects %q, want a policy and its binding", policy)
	}
	for args, want := range map[string][]string{
		"--set=capture.mode=file --kube-version=v1.30.0-eks-1": policy,
		"--set=capture.mode=file --kube-version=v1.29.9":       nil,
		"--set=capture.mode=pipe":                              nil,
	} {
		if got := admissionObjects(t, render(t, strings.Fields(args)...), "coredump-volumes"); !slices.Equal(got, want) {
			t.Errorf("with %s, the chart has\n%q, want\n%q", args, got, want)
		}
	}
}

func TestClaimWorksForNamespacesThatLookLikeOtherValues(t *testing.T) {
	example, err := os.ReadFile("examples/claim.yaml")
	required.NoError(t, err)
	for _, name := range []string{"2024", "no", "1e3", "null"} {
		all := decode(t, []byte(strings.ReplaceAll(string(example), "shop", name)))
		volume := get[*corev1.PersistentVolume](t, all, "coredump-"+name)
		claim := get[*corev1.PersistentVolumeClaim](t, all, "coredump")
		if volume.Spec.ClaimRef.Namespace != name || claim.Namespace != name {
			t.Errorf("the volume is for %q and the claim in %q, want %q", volume.Spec.ClaimRef.Namespace, claim.Namespace, name)
		}
	}
}
