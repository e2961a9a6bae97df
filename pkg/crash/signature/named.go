// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package signature

import (
	"path"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
)

// NamesBug reports whether the frames that Cause has returned contain the name of the function with
// the bug. If not, crashes of that bug can have another group signature in each build of the
// program.
func NamesBug(blamed frames.Stack) bool {
	own := cause.WithoutLibraryCall(blamed)
	if !cause.BeginsWithOwn(own) {
		return namedInLibrary(own)
	}
	name, _ := frames.Current.WithLambdas(own)[0].SplitName()
	return name != "" || indexContainer(own) > 0
}

// namedInLibrary reports whether the frames begin with two named functions of a library in which
// the program lives.
func namedInLibrary(stack frames.Stack) bool {
	return len(stack) > 1 && stack[0].Is(frames.Named) && stack[1].Is(frames.Named) &&
		stack[0].Is(frames.Installed) && stack[1].Is(frames.Installed)
}

// responsible returns the first function of the program that is not a helper. If it belongs to a
// dependency, the function that called the dependency follows, because the bug can be in either.
func responsible(stack frames.Stack) (names []string) {
	for rest := stack; len(rest) > 0; {
		i := cause.IndexOwn(rest)
		if i < 0 || !rest[i].Is(frames.Named) {
			break
		}
		if container := indexContainer(rest[i:]); container > 0 {
			rest = rest[i+container:]
			continue
		}
		f := rest[i]
		foreign := f.Is(cause.Foreign)
		if f.Is(frames.Generated) && names != nil {
			foreign = cause.IndexUser(rest[i:]) > 0
		}
		rest = rest[i+1:]
		if further := foreign && names != nil; f.Is(frames.Helper) || further {
			continue
		}
		if names = append(names, f.Name()); !foreign {
			break
		}
	}
	if names == nil {
		return []string{stack[0].Name()}
	}
	return names
}

// indexContainer returns the index of the function that contains the first one, if that is a
// closure. It returns 0 if that function is not on the stack: the closure is then a function of its
// own, such as a handler of a server.
func indexContainer(stack frames.Stack) int {
	container, closure := stack[0].SplitName()
	if closure == "" {
		return 0
	}
	if container == "" {
		caller := 1 + cause.IndexOwn(stack[1:])
		if stack[caller].File != stack[0].File {
			return 0
		}
		return caller
	}
	return 1 + slices.IndexFunc(stack[1:], func(f frames.Frame) bool {
		name, closure := f.SplitName()
		if closure != "" {
			return false
		}
		inlined := f.Is(frames.Go) && isInlined(name, container)
		return name == container || inlined
	})
}

// isInlined reports whether the name of a closure's container begins with that of another function,
// into which Go has inlined the given one.
func isInlined(name, container string) bool {
	pkg, function := frames.SplitPackage(name)
	return strings.HasPrefix(container, pkg+".") && strings.HasSuffix(container, "."+function)
}

// reporters returns the functions that report the error. They distinguish the errors of a function.
// It omits the functions inside a panic or an assertion, because they differ if its report fails.
func reporters(b cause.Blame) (names []string) {
	stack := b.Stack[b.First:b.Faulty]
	for _, f := range stack {
		if f.Is(frames.Checking) {
			names = nil
		}
		if f.Is(frames.Named) && !f.Is(frames.Helper) {
			names = append(names, f.Name())
		}
	}
	return names
}

// libraries returns the names of the libraries between a fault and the program, if the function
// that it called has no name. Unlike offsets, they are equal in new versions of the libraries.
func libraries(b cause.Blame, kind v1alpha1.ErrorKind) (names []string) {
	if kind != v1alpha1.ErrorFault || b.First == 0 || b.Stack[b.First-1].Is(frames.Named) ||
		!b.Stack[b.First-1].Is(frames.Installed) {
		return nil
	}
	for i := range b.First {
		name, _, _ := strings.Cut(path.Base(b.Stack[i+b.Stack[i:].Physical()].Module), ".")
		names = append(names, frames.WithoutVersion(name))
	}
	return slices.Compact(names)
}
