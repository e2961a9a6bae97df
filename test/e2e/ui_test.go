// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/browser"
	"example.io/coredump/test/required"
)

// looping is a Deployment that crashes again and again: namespace, name, number of pods, image and
// command. The pods share a process namespace, because the first process of one ignores SIGABRT.
const looping = `
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: %[1]s, name: %[2]s}
spec:
  replicas: %[3]d
  selector: {matchLabels: {app: %[2]s}}
  template:
    metadata: {labels: {app: %[2]s}}
    spec:
      shareProcessNamespace: true
      containers:
      - {name: app, image: %[4]s, imagePullPolicy: Never, command: %[5]s, env: [{name: GOTRACEBACK, value: crash}]}
`

// TestPicturesOfPages draws the pictures in docs/groups.md with E2E_UPDATE=1. They show pods with
// exits, and with bugs in several languages; the one of deployment/checkout is new in its second
// version.
func TestPicturesOfPages(t *testing.T) {
	if os.Getenv("E2E_UPDATE") == "" {
		t.Skip("draws pictures only with E2E_UPDATE=1; TestBrowserShowsCrashes of test/integration tests the pages")
	}
	f := &shared
	f.deploy(t, shopMode)
	files := f.languages(t)
	for tag, program := range map[string]string{"1.14.1": program("pause"), "1.14.2": files["exception"]} {
		content := maps.Clone(files)
		content["app/checkout"] = program
		if err := f.node.LoadImage(t.Context(), "registry.example.com/shop/checkout:"+tag, image.Image{Files: content}); err != nil {
			t.Fatal(err)
		}
	}
	const otherImage = "registry.example.com/services:3.8.0"
	required.NoError(t, f.node.LoadImage(t.Context(), otherImage, image.Image{Files: files}))
	deploy := func(ns, name string, pods int, image, command string) {
		f.apply(t, fmt.Sprintf(looping, ns, name, pods, image, command))
	}
	for _, name := range []string{"shop", "payments", "search"} {
		f.namedNamespace(t, name)
	}
	deploy("shop", "checkout", 3, "registry.example.com/shop/checkout:1.14.1", "[/app/checkout]")
	f.admin(t, "rollout", "status", "-n", "shop", "deployment/checkout", "--timeout=2m")
	f.oldCrash(t, "shop")
	f.shopExits(t)
	deploy("payments", "ledger", 2, otherImage, "[/gobugs, load_name]")
	deploy("search", "indexer", 1, otherImage, "[/panic]")
	deploy("shop", "checkout", 3, "registry.example.com/shop/checkout:1.14.2", "[/app/checkout]")

	address := browser.Serve(t, f.pluginCommand(context.WithoutCancel(t.Context()), f.cluster.Admin, "ui", "--no-browser", "-A"))
	for _, want := range []string{"new in version 1.14.2", "ledger", "indexer", "missing setting"} {
		await(t, func(context.Context) error {
			if !strings.Contains(browser.Open(t, address).Text(), want) {
				return errors.New("the page lacks " + want)
			}
			return nil
		})
	}
	crashes := browser.Open(t, address)
	group := crashes.Follow(t, "group", "shop::Cart::total")
	kill := crashes.Follow(t, "group", "out of memory").Follow(t, "crash", "")
	images := filepath.Join(f.repo, "docs", "images")
	crashes.Draw(t, filepath.Join(images, "ui-groups.png"), "1100,1030")
	group.Draw(t, filepath.Join(images, "ui-group.png"), "1100,860")
	kill.Draw(t, filepath.Join(images, "ui-crash.png"), "1100,860")
}
