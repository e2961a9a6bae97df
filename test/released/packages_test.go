// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package released_test

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"example.io/coredump/test/released"
)

// TestGoPackagesOfReleasesCompile compares the exported declarations of the packages that other
// projects import with those of the last release. make verify-apidiff finds more kinds of changes,
// but ignores the type arguments of generic types from other packages, which the informers use.
func TestGoPackagesOfReleasesCompile(t *testing.T) {
	var declarations []string
	for _, o := range exported(t) {
		declarations = append(declarations, declare(o)...)
	}
	released.CheckList(t, "packages.txt", declarations)
}

// exported returns the exported objects of the packages that other projects import.
func exported(t *testing.T) (objects []types.Object) {
	t.Helper()
	const mode = packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedSyntax | packages.NeedFiles
	all, err := packages.Load(&packages.Config{Mode: mode, Context: t.Context()}, "example.io/coredump/pkg/apis/...", "example.io/coredump/pkg/generated/...")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		if len(p.Errors) > 0 {
			t.Fatalf("load %s: %v", p.PkgPath, p.Errors)
		}
		for _, name := range p.Types.Scope().Names() {
			if token.IsExported(name) {
				objects = append(objects, p.Types.Scope().Lookup(name))
			}
		}
	}
	return objects
}

// declare returns the declaration of an object, and those of its exported fields and methods.
func declare(o types.Object) (lines []string) {
	path := strings.TrimPrefix(o.Pkg().Path(), "example.io/coredump/pkg/")
	line := func(kind, name string, value any) {
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s: %s %s %v", path, kind, name, value)))
	}
	switch o := o.(type) {
	case *types.Const:
		if o.Val().Kind() == constant.String { // such as the names of labels; apidiff also compares numbers
			line("const", o.Name(), o.Val())
		} else {
			line("const", o.Name(), o.Type())
		}
	case *types.TypeName:
		line("type", o.Name(), "")
		if s, ok := o.Type().Underlying().(*types.Struct); ok {
			for f := range s.Fields() {
				if f.Exported() {
					line("field", o.Name()+"."+f.Name(), f.Type())
				}
			}
		}
		methods := types.NewMethodSet(types.NewPointer(o.Type()))
		if types.IsInterface(o.Type()) {
			methods = types.NewMethodSet(o.Type())
		}
		for m := range methods.Methods() {
			if m.Obj().Exported() {
				line("method", o.Name()+"."+m.Obj().Name(), withoutNames(m.Type()))
			}
		}
	default:
		line("object", o.Name(), withoutNames(o.Type()))
	}
	return lines
}

// withoutNames removes the names of the parameters from the type of a function.
func withoutNames(t types.Type) types.Type {
	f, ok := t.(*types.Signature)
	if !ok {
		return t
	}
	unnamed := func(from *types.Tuple) *types.Tuple {
		var vars []*types.Var
		for v := range from.Variables() {
			vars = append(vars, types.NewParam(token.NoPos, nil, "", v.Type()))
		}
		return types.NewTuple(vars...)
	}
	return types.NewSignatureType(nil, nil, nil, unnamed(f.Params()), unnamed(f.Results()), f.Variadic())
}
