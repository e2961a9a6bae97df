// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"testing"

	"golang.org/x/tools/txtar"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/required"
)

// shopMode is the installation that the documents and their pictures show.
var shopMode = pipeWithExits.with("--capture-exit-logs")

// shopExits lets the pod catalog run out of memory, and then starts the Deployment pay, which lacks
// a setting. It returns when both have a record.
func (f *fixture) shopExits(t *testing.T) {
	t.Helper()
	f.languages(t)
	leak := growth{image: languagesImage, command: growPython + "leak", limit: 128}
	catalog := leak.pod(shop, "catalog")
	catalog.Labels = map[string]string{"app.kubernetes.io/version": "2.3.0"}
	catalog = f.create(t, shopMode, catalog)
	pay, err := txtar.ParseFile("testdata/deaths/pay.txtar")
	required.NoError(t, err)
	manifest := string(pay.Files[0].Data)
	f.loadImagesOf(t, manifest)
	// A program can thrash at its limit for longer than waitTimeout.
	f.admin(t, "wait", "-n", shop, "pod/catalog", "--for=jsonpath={.status.phase}=Failed", "--timeout=10m")
	f.awaitCrashes(t, f.cluster.Admin, catalog, v1alpha1.CoreMissing, 1)

	f.apply(t, manifest, "-n", shop)
	await(t, func(ctx context.Context) error {
		_, err := f.firstExit(ctx, f.cluster.Admin, shop, "deployment/pay")
		return err
	})
}
