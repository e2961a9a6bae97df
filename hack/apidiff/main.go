// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command apidiff lists the changes in pkg/apis and pkg/generated that can break a program which
// imports them, and exits with 1 if there are any. Its arguments are the directories of an old and
// a new version of the module. hack/verify-apidiff.sh runs it with the last release.
package main

import (
	"fmt"
	"log"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

var publicPackages = []string{"./pkg/apis/...", "./pkg/generated/..."}

// ofLibraries contains the changes that a program gets with a newer library than the last release
// has. The changelog names that version. Empty the list after a release.
var ofLibraries = []string{"k8s.io/client-go/tools/cache.SharedInformer.SetShardSelector: added"}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: apidiff OLD NEW")
	}
	changes, err := incompatibleChanges(os.Args[1], os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	if len(changes) > 0 {
		log.Fatalf("These changes can break Go programs; see docs/compatibility.md:\n%s", strings.Join(changes, "\n"))
	}
}

// incompatibleChanges returns a sorted message for each change that can break a program.
func incompatibleChanges(oldDir, newDir string) (messages []string, err error) {
	before, err := load(oldDir)
	if err != nil {
		return nil, err
	}
	after, err := load(newDir)
	if err != nil {
		return nil, err
	}
	for _, change := range apidiff.ModuleChanges(before, after).Changes {
		if !change.Compatible && !slices.Contains(ofLibraries, change.Message) {
			messages = append(messages, change.Message)
		}
	}
	slices.Sort(messages)
	return messages, nil
}

// load returns the importable public packages of the module in dir. It fails if they are missing or
// do not compile.
func load(dir string) (*apidiff.Module, error) {
	const mode = packages.NeedName | packages.NeedFiles | packages.NeedTypes | packages.NeedModule
	all, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, publicPackages...)
	if err != nil {
		return nil, fmt.Errorf("load the packages in %s: %w", dir, err)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no packages in %s", dir, strings.Join(publicPackages, " or "))
	}
	module := &apidiff.Module{}
	for _, p := range all {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("load %s in %s: %w", p.ID, dir, p.Errors[0])
		}
		module.Path = p.Module.Path
		if importable := p.Name != "main" && len(p.GoFiles) > 0; importable {
			module.Packages = append(module.Packages, p.Types)
		}
	}
	return module, nil
}
