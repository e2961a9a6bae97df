// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/cluster"
)

const (
	shopImage   = "example.com/shop:"
	goodVersion = "1.0.0"
	badVersion  = "1.1.0"
)

// service is the manifest for a name and an image.
const service = `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      containers:
      - name: app
        image: %[2]s
        imagePullPolicy: Never
        args: [%[1]s]
        resources: {limits: {memory: 64Mi}}
`

// paymentsService is the address at which orders expects payments. It is headless, so its name
// resolves only while payments has a ready pod.
const paymentsService = `---
apiVersion: v1
kind: Service
metadata: {name: payments}
spec: {selector: {app: payments}, ports: [{port: 8080}], clusterIP: None}
`

// shopProgram returns the path of a version of the shop, which hack/demo.sh has compiled.
func shopProgram(version string) string { return "_output/demo/shop-" + version }

// deployShop starts the services of the shop, and gives the developer access to them.
func deployShop(ctx context.Context, node *cluster.Node) error {
	for _, version := range []string{goodVersion, badVersion} {
		files := map[string]string{"shop": shopProgram(version)}
		if err := node.LoadImage(ctx, shopImage+version, image.Image{Files: files}); err != nil {
			return err
		}
	}
	manifests := paymentsService
	for _, name := range []string{"cart", "checkout", "orders", "payments", "search"} {
		manifests += fmt.Sprintf(service, name, shopImage+goodVersion)
	}
	c := node.Cluster
	if err := createTenants(ctx, c, "edit"); err != nil {
		return err
	}
	for _, args := range []string{"create -f -", "rollout status deployment/checkout"} {
		cmd := c.Command(ctx, c.Admin, strings.Fields(args+" -n "+namespace)...)
		cmd.Stdin = strings.NewReader(manifests)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("kubectl %s: %w: %s", args, err, out)
		}
	}
	return writeUserDir(c)
}

// awaitCrashes blocks until three broken services have a crash group, and cart has a dump. It
// returns the name of cart's pod.
func awaitCrashes(ctx context.Context) (string, error) {
	for _, text := range []string{"applyCoupon", "payments", "search"} {
		if _, err := developerShell.await(ctx, step{command: "kubectl coredump list --group -n shop", shows: text}); err != nil {
			return "", err
		}
	}
	names, err := developerShell.await(ctx, step{command: "kubectl get coredumps -o name -n shop", shows: "/cart-"})
	return regexp.MustCompile(`cart-[^.]+`).FindString(names), err
}
