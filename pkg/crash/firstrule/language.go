// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package firstrule

import (
	"regexp"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/firstrule/pattern"
	"example.io/coredump/pkg/stacktrace"
)

type language struct {
	interpreted  bool
	library      *pattern.Pattern
	split        func(function string) (name, rest string)
	perFile      bool
	withoutClass bool
}

var languages = map[stacktrace.Language]language{
	stacktrace.C:         {split: splitSymbol, perFile: true},
	stacktrace.CPlusPlus: {split: splitCPlusPlus},
	stacktrace.Rust:      {split: splitSymbol},
	stacktrace.Go: {
		split: splitGo,
		library: pattern.New(`^(archive|bufio|bytes|cmp|compress|container|context|crypto|database|debug|embed|encoding|errors|` +
			`expvar|flag|fmt|go|hash|html|image|index|internal|io|iter|log|maps|math|mime|net|os|path|plugin|reflect|regexp|runtime|slices|` +
			`sort|strconv|strings|structs|sync|syscall|testing|text|time|type|unicode|unique|unsafe|vendor|weak)[./:]`),
	},
	stacktrace.Java: {
		interpreted: true, split: splitJava,
		library: pattern.New(`^(java|javax|jdk|sun|com\.sun)\.`),
	},
	stacktrace.JavaScript: {
		interpreted: true, split: splitSymbol, perFile: true, withoutClass: true,
	},
	stacktrace.Python: {
		interpreted: true, split: splitSymbol, perFile: true, withoutClass: true,
	},
}

var (
	toolchain = pattern.New(`^/rustc/|^library/(std|core|alloc|panic_)|/rustlib/src/` + // Rust
		`|^/usr/include/|^/usr/lib/(gcc|llvm)|/include/c\+\+/|/lib/gcc/` + // C and C++
		`|/glibc[^/]*/|^\.\.?/(.*/)?(sysdeps|csu)/|/\.\./(sysdeps|csu)/` + // glibc
		`|^/usr/lib/[^/]*zig|/zig[^/]*/(lib/)?std/` + // Zig
		`|/runtime/cgo/` + // the C part of Go
		`|^<frozen |/lib/python[\d.]+t?/[^-]*$` + // Python without installed packages
		`|^node:`) // Node.js
	dependency = pattern.New(`(^|/)(vendor|node_modules|(site|dist)-packages|registry/src|git/checkouts|` +
		`third[-_]?party|3rd[-_]?party|external|_?deps|subprojects)/|@v\d`)
	interpreter = regexp.MustCompile(`^(lib|mod_)?(ash|awk|bash|beam|busybox|dash|gawk|guile|java|julia|jvm|ksh|lua|mawk|mono|` +
		`node|octave|perl|php|pypy|python|R|ruby|sh|tcl|zsh)([-_.\d]|$|jit|sh)`)
)

func languageOf(f *v1alpha1.CrashFrame) language {
	l, known := languages[stacktrace.Language(f.Language)]
	if !known {
		l.split = splitSymbol
	}
	return l
}

func isScript(f v1alpha1.CrashFrame) bool { return languageOf(&f).interpreted }
