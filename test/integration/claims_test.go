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

// The tests in test/artifacts check that examples/claim-policy.yaml has the same rules.
func TestPolicyRefusesOnlyAVolumeWithThePathOfAnotherNamespace(t *testing.T) {
	f := &shared
	policy := f.mustHelm(t, "template", "coredump", "../../artifacts/helm/coredump", "--show-only=templates/claim-policy.yaml",
		"--set=image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=tls",
		"--set=capture.mode=file,capture.dumpDir=/var/core.d")
	example, err := os.ReadFile("../../artifacts/examples/claim.yaml")
	required.NoError(t, err)
	volume, _, _ := strings.Cut(strings.NewReplacer("shop", "pay", "/var/coredump", "/var/core.d").Replace(string(example)), "\n---\n")
	with := func(old, text string) string { return strings.Replace(volume, old, text, 1) }
	withPath := func(path string) string { return with("path: /var/core.d/pay", "path: "+path) }
	kubectl := func(manifest string, args ...string) error {
		cmd := f.cluster.Command(t.Context(), f.cluster.Admin, append(args, "-f", "-")...)
		cmd.Stdin = strings.NewReader(manifest)
		if out, err := cmd.CombinedOutput(); err != nil {
			return errors.New(string(out))
		}
		return nil
	}
	create := func(manifest string) error { return kubectl(manifest, "create", "--dry-run=server") }
	earlier := strings.Replace(withPath("/var/core.d/shop"), "coredump-pay", "earlier", 1)
	required.NoError(t, kubectl(earlier, "create"))
	defer f.admin(t, "delete", "pv", "earlier", "--wait=false")
	required.NoError(t, kubectl(policy, "create"))
	defer func() { required.NoError(t, kubectl(policy, "delete")) }()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	required.NoError(t, cluster.Poll(ctx, func(context.Context) error {
		if create(withPath("/var/core.d/shop")) == nil {
			return errors.New("the path of another namespace is accepted, want the policy to refuse it")
		}
		return nil
	}))

	const hostPath = "hostPath: {path: /var/core.d/pay, type: DirectoryOrCreate}"
	for name, c := range map[string]struct {
		manifest string
		accepted bool
	}{
		"the own path":              {volume, true},
		"a final slash":             {withPath("/var/core.d/pay/"), true},
		"below the own path":        {withPath("/var/core.d/pay/web"), true},
		"a character for the dot":   {withPath("/var/core-d/shop"), true},
		"two slashes, no namespace": {strings.Replace(withPath("/var/core.d//shop"), `namespace: "pay", `, "", 1), false},
		"NFS":                       {with(hostPath, "nfs: {server: 127.0.0.1, path: /var/core.d/shop}"), true},
		"another hostPath":          {withPath("/var/core.ds/shop"), true},
		"the whole directory":       {withPath("/var/core.d/"), true},
		"a longer name":             {withPath("/var/core.d/payroll"), false},
		"two slashes":               {withPath("/var/core.d//shop"), false},
		"the claim of another":      {with(`namespace: "pay"`, "namespace: shop"), false},
		"no claimRef":               {with(`claimRef: {namespace: "pay", name: coredump}`, ""), false},
		"a claimRef without name":   {with(`namespace: "pay", `, ""), false},
	} {
		err := create(c.manifest)
		if refused := err != nil && strings.Contains(err.Error(), "the hostPath must be"); refused == c.accepted || c.accepted && err != nil {
			t.Errorf("%s: kubectl create ends with %v, want it accepted: %t", name, err, c.accepted)
		}
	}
	f.admin(t, "label", "pv", "earlier", "a=b") // existing volumes can still change, and be deleted
}
