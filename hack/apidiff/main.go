// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command apidiff lists the changes in pkg/apis and pkg/generated that can break a program which
// imports them, and exits with 1 if there are any. Its arguments are the directories of an old and
// a new version of the module. hack/verify-apidiff.sh runs it with the last release.
//
// With -all, it compares all packages below pkg and cmd, for hack/verify-exported.sh. Outside of
// pkg/apis and pkg/generated, the value of a constant may change.
package main

import (
	"flag"
	"fmt"
	"log"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

var (
	publicPackages = []string{"./pkg/apis/...", "./pkg/generated/..."}
	allPackages    = []string{"./pkg/...", "./cmd/..."}

	// Package apidiff describes a change only by a message. These match the messages about a public
	// package, and about the value of a constant.
	isPublic   = regexp.MustCompile(`^\./pkg/(apis|generated)[./]`).MatchString
	isNewValue = regexp.MustCompile(`^\S+: value changed from `).MatchString
)

func main() {
	log.SetFlags(0)
	all := flag.Bool("all", false, "compare all packages below pkg and cmd")
	if flag.Parse(); flag.NArg() != 2 {
		log.Fatal("usage: apidiff [-all] OLD NEW")
	}
	patterns := publicPackages
	if *all {
		patterns = allPackages
	}
	changes, err := incompatibleChanges(flag.Arg(0), flag.Arg(1), patterns)
	if err != nil {
		log.Fatal(err)
	}
	if len(changes) > 0 {
		log.Fatalf("These changes can break Go programs; see docs/compatibility.md:\n%s", strings.Join(changes, "\n"))
	}
}

// incompatibleChanges returns a sorted message for each change that can break a program.
func incompatibleChanges(oldDir, newDir string, patterns []string) (messages []string, err error) {
	before, err := load(oldDir, patterns)
	if err != nil {
		return nil, err
	}
	after, err := load(newDir, patterns)
	if err != nil {
		return nil, err
	}
	for _, change := range apidiff.ModuleChanges(before, after).Changes {
		mayChange := isNewValue(change.Message) && !isPublic(change.Message)
		if !change.Compatible && !mayChange {
			messages = append(messages, change.Message)
		}
	}
	slices.Sort(messages)
	return messages, nil
}

// load returns the importable packages of the module in dir that match the patterns. It fails if
// they are missing or do not compile.
func load(dir string, patterns []string) (*apidiff.Module, error) {
	const mode = packages.NeedName | packages.NeedFiles | packages.NeedTypes | packages.NeedModule
	all, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, patterns...)
	if err != nil {
		return nil, fmt.Errorf("load the packages in %s: %w", dir, err)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no packages in %s", dir, strings.Join(patterns, " or "))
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
