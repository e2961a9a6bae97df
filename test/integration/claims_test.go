// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

func TestPolicyRefusesOnlyAVolumeWithThePathOfAnotherNamespace(t *testing.T) {
	const examples = "../../artifacts/examples/"
	f := &shared
	example, err := os.ReadFile(examples + "claim.yaml")
	required.NoError(t, err)
	volume, _, _ := strings.Cut(strings.ReplaceAll(string(example), "shop", "pay"), "\n---\n")
	with := func(old, text string) string { return strings.Replace(volume, old, text, 1) }
	withPath := func(path string) string { return with("path: /var/coredump/pay", "path: "+path) }
	kubectl := func(manifest string, args ...string) error {
		cmd := f.cluster.Command(t.Context(), f.cluster.Admin, append(args, "-f", "-")...)
		cmd.Stdin = strings.NewReader(manifest)
		if out, err := cmd.CombinedOutput(); err != nil {
			return errors.New(string(out))
		}
		return nil
	}
	create := func(manifest string) error { return kubectl(manifest, "create", "--dry-run=server") }
	earlier := strings.Replace(withPath("/var/coredump/shop"), "coredump-pay", "earlier", 1)
	required.NoError(t, kubectl(earlier, "create"))
	defer f.admin(t, "delete", "pv", "earlier", "--wait=false")
	f.admin(t, "apply", "-f", examples+"claim-policy.yaml")
	defer f.admin(t, "delete", "-f", examples+"claim-policy.yaml")
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	required.NoError(t, cluster.Poll(ctx, func(context.Context) error {
		if create(withPath("/var/coredump/shop")) == nil {
			return errors.New("the path of another namespace is accepted, want the policy to refuse it")
		}
		return nil
	}))

	const hostPath = "hostPath: {path: /var/coredump/pay, type: DirectoryOrCreate}"
	for name, c := range map[string]struct {
		manifest string
		accepted bool
	}{
		"the own path":            {volume, true},
		"NFS":                     {with(hostPath, "nfs: {server: 127.0.0.1, path: /var/coredump/shop}"), true},
		"another hostPath":        {withPath("/var/coredumps/shop"), true},
		"the whole directory":     {withPath("/var/coredump/"), true},
		"a longer name":           {withPath("/var/coredump/payroll"), false},
		"two slashes":             {withPath("/var/coredump//shop"), false},
		"the claim of another":    {with(`namespace: "pay"`, "namespace: shop"), false},
		"no claimRef":             {with(`claimRef: {namespace: "pay", name: coredump}`, ""), false},
		"a claimRef without name": {with(`namespace: "pay", `, ""), false},
	} {
		err := create(c.manifest)
		if refused := err != nil && strings.Contains(err.Error(), "the hostPath must be"); refused == c.accepted || c.accepted && err != nil {
			t.Errorf("%s: kubectl create ends with %v, want it accepted: %t", name, err, c.accepted)
		}
	}
	f.admin(t, "label", "pv", "earlier", "a=b") // existing volumes can still change, and be deleted
}
