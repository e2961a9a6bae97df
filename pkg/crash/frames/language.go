// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package frames

import (
	"regexp"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// language contains what is true for the functions of a programming language. All fields determine
// the groups of crashes, so they must be right when the language is added.
type language struct {
	// roles are those of all its functions.
	roles Role
	// split implements Frame.SplitName.
	split func(function string) (name, rest string)
	// perFile is true if other files of a program can contain functions with the same name.
	perFile bool
	// withoutClass is true if the name of a method can lack its class. A function with the name
	// get can then be the handler of a request, so byMethod does not apply.
	withoutClass bool
}

var languages = map[stacktrace.Language]language{
	stacktrace.C:          {split: splitSymbol, perFile: true},
	stacktrace.CPlusPlus:  {split: splitCPlusPlus},
	stacktrace.Rust:       {split: splitSymbol},
	stacktrace.Go:         {roles: Go | Managed, split: splitGo},
	stacktrace.Java:       {roles: Script | Managed, split: splitJava},
	stacktrace.JavaScript: {roles: Script, split: splitSymbol, perFile: true, withoutClass: true},
	stacktrace.Python:     {roles: Script, split: splitSymbol, perFile: true, withoutClass: true},
	stacktrace.Ruby:       {roles: Script, split: splitRuby, perFile: true, withoutClass: true},
	stacktrace.DotNet:     {roles: Script, split: splitDotNet},
}

// split is like Frame.SplitName. The language can be unknown.
func split(l stacktrace.Language, function string) (name, rest string) {
	if known, ok := languages[l]; ok {
		return known.split(function)
	}
	return splitSymbol(function)
}

var (
	// closure matches the end of the name of a closure, after that of the function that contains
	// it.
	closure = regexp.MustCompile(`::(\{\{?(closure|lambda|async)|<lambda|\$_\d).*$|^operator\(\)(<.*)?$|` +
		`(^|\.<locals>\.)<(anonymous|lambda|\w+comp|genexpr)>$`)
	// lambda matches the name of a lambda in the parameters of a template, after that of the
	// function that contains it. gcc calls the function of the lambda operator().
	lambda = regexp.MustCompile(`([\w:~]+)\([^()]*\)( const)?::[<{]lambda`)
	// goClosure is like closure, for Go.
	goClosure = regexp.MustCompile(`\.(func|gowrap|deferwrap)?\d+\b[^/]*$`)
	// goInlined matches the method of a closure after the function into which Go has inlined it.
	goInlined = regexp.MustCompile(`^(.*/)?([^/.()]+\.)[^/()]+\.(\(\*)`)
	// goPart matches the parts of names that stand for type parameters, the body of a loop, and the
	// value of a method.
	goPart = regexp.MustCompile(`\[\.\.\.\]|-(range\d+|fm)\b`)
	// javaNumber matches the numbers of lambdas and anonymous classes.
	javaNumber = regexp.MustCompile(`\$\d+`)
	// dotNetNumber matches the numbers of lambdas, local functions and state machines.
	dotNetNumber = regexp.MustCompile(`(__|__DisplayClass|\|)\d+(_\d+)?`)
	// rubyBlock matches the beginning of the name of a part of a method.
	rubyBlock = regexp.MustCompile(`^((block( \(\d+ levels\))?|rescue|ensure) in )+`)
)

// unnumberedLambda is the end of the name of each lambda in C++. Compilers number them differently.
const unnumberedLambda = "::{lambda}"

// splitSymbol splits names that compilers write to symbols, and those of scripts.
func splitSymbol(function string) (name, rest string) {
	name, rest = cutAt(WithoutVariant(function), closure)
	return withoutParameters(name), rest
}

func splitCPlusPlus(function string) (name, rest string) {
	name, rest = splitSymbol(function)
	if name != "" && rest != "" {
		rest = unnumberedLambda
	}
	return name, rest
}

func splitGo(function string) (name, rest string) {
	function = goPart.ReplaceAllString(WithoutVariant(function), "")
	return cutAt(goInlined.ReplaceAllString(function, "$1$2$3"), goClosure)
}

func splitJava(function string) (name, rest string) {
	return javaNumber.ReplaceAllString(function, "$"), ""
}

func splitDotNet(function string) (name, rest string) {
	return dotNetNumber.ReplaceAllString(function, "$1"), ""
}

// splitRuby also omits the class, which names have only since Ruby 3.4.
func splitRuby(function string) (name, rest string) {
	name = rubyBlock.ReplaceAllString(function, "")
	return name[strings.LastIndexAny(name, "#.")+1:], ""
}

// cutAt cuts the name of a function where the end begins that closures have.
func cutAt(name string, end *regexp.Regexp) (before, rest string) {
	if strings.ContainsAny(name, "{<$(0123456789") { // other names have no match
		if i := end.FindStringIndex(name); i != nil {
			return name[:i[0]], name[i[0]:]
		}
	}
	return name, ""
}
