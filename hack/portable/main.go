// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command portable prints the packages that "make test" runs on macOS, and reports the others on
// standard error. Run it at the top of the repository.
//
// With -check, it instead verifies that these packages and their tests compile for macOS. It only
// checks their types, because to compile all dependencies again takes minutes.
package main

import (
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

const module = "example.io/coredump/"

// linuxOnly are the directories with code or tests that need Linux, including their subdirectories.
// A package is also left out if it or its tests depend on one of them.
var linuxOnly = []string{
	"cmd/corepipe", "cmd/corestack", "cmd/nodehandler", "hack/demo", "pkg/node", "pkg/storage/drivers/file",
	"test/bench", "test/cluster", "test/crash", "test/kerneltest", "test/policies", "test/pty", "test/snapshots", "test/soak",
}

func main() {
	check := flag.Bool("check", false, "verify that the packages compile for macOS")
	flag.Parse()
	if err := run(*check); err != nil {
		fmt.Fprintln(os.Stderr, "portable:", err)
		os.Exit(1)
	}
}

func run(check bool) error {
	supported, leftOut, err := split(".")
	if err != nil {
		return err
	}
	if check {
		return typeCheck(".", supported)
	}
	fmt.Fprintf(os.Stderr, "NOT TESTED: these %d packages or their tests need Linux:\n%s\n\n", len(leftOut), strings.Join(leftOut, " "))
	fmt.Println(strings.Join(supported, "\n"))
	return nil
}

// config returns the settings that load the packages in dir for macOS, with their tests.
func config(dir string, mode packages.LoadMode) *packages.Config {
	return &packages.Config{
		Dir: dir, Tests: true, Env: append(os.Environ(), "GOOS=darwin", "GOARCH=arm64", "CGO_ENABLED=0"),
		Mode: mode | packages.NeedName | packages.NeedImports | packages.NeedDeps | packages.NeedForTest,
	}
}

// split returns the packages of the module in dir, in the form ./pkg/crash.
func split(dir string) (supported, leftOut []string, err error) {
	all, err := packages.Load(config(dir, 0), "./...")
	if err != nil {
		return nil, nil, fmt.Errorf("list the packages: %w", err)
	}
	needsLinux := map[string]bool{} // by ID, which differs for the variant with tests
	for p := range packages.Postorder(all) {
		needsLinux[p.ID] = slices.ContainsFunc(linuxOnly, func(d string) bool { return strings.HasPrefix(p.PkgPath+"/", module+d+"/") })
		for _, imported := range p.Imports {
			needsLinux[p.ID] = needsLinux[p.ID] || needsLinux[imported.ID]
		}
	}
	for _, p := range all {
		path := "./" + strings.TrimPrefix(p.ID, module)
		switch {
		case p.ForTest != "" || strings.HasSuffix(p.ID, ".test"):
		case needsLinux[p.ID] || needsLinux[p.ID+".test"]:
			leftOut = append(leftOut, path)
		default:
			supported = append(supported, path)
		}
	}
	slices.Sort(supported)
	slices.Sort(leftOut)
	return supported, leftOut, nil
}

// typeCheck returns the errors of the packages, their tests and their dependencies in this module.
func typeCheck(dir string, paths []string) error {
	root, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	c := config(dir, packages.NeedTypes)
	c.ParseFile = func(files *token.FileSet, name string, source []byte) (*ast.File, error) {
		file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
		if err == nil && !strings.HasPrefix(name, root) { // the functions of other modules take most of the time
			for _, declaration := range file.Decls {
				if function, ok := declaration.(*ast.FuncDecl); ok {
					function.Body = nil
				}
			}
		}
		return file, err
	}
	all, err := packages.Load(c, paths...)
	if err != nil {
		return fmt.Errorf("load the packages: %w", err)
	}
	var problems []error
	for p := range packages.Postorder(all) {
		if strings.HasPrefix(p.ID, module) && !strings.HasSuffix(p.ID, ".test") && len(p.Errors) > 0 {
			problems = append(problems, p.Errors[0])
		}
	}
	if problems != nil {
		return fmt.Errorf("this code does not compile for macOS; add \"//go:build linux\" to a test, "+
			"or add the package to linuxOnly in hack/portable/main.go:\n%w", errors.Join(problems...))
	}
	return nil
}
