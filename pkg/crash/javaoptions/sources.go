// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package javaoptions

import (
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// maxText limits the bytes of a variable or a script that is read. Nodes read the specs of all
// their pods at each change.
const maxText = 16 << 10

// source is a variable or a command line from which the JVM reads options.
type source struct {
	options []string
	// hidden is true if it can have further options.
	hidden bool
}

// isComplete reports whether the spec shows all options of the source.
func (s source) isComplete() bool { return !s.hidden && !slices.ContainsFunc(s.options, isReference) }

// isReference reports whether a word refers to a variable, a command or a file with options.
func isReference(word string) bool {
	return strings.ContainsAny(word, "$`") || strings.HasPrefix(word, "@") || strings.HasPrefix(word, "-XX:VMOptionsFile=")
}

// variable returns the options in an environment variable.
func variable(c *corev1.Container, name string) source {
	for _, v := range slices.Backward(c.Env) {
		if v.Name == name {
			return source{split(v.Value), v.ValueFrom != nil || len(v.Value) > maxText}
		}
	}
	canDefine := func(from corev1.EnvFromSource) bool { return strings.HasPrefix(name, from.Prefix) }
	return source{hidden: slices.ContainsFunc(c.EnvFrom, canDefine)}
}

var (
	// starters are the words before java that change none of its options.
	starters = []string{"sh", "bash", "-c", "-ec", "exec", "tini", "dumb-init", "--"}
	// takesValue are the options of java with a value in the next argument; see IsWhiteSpaceOption
	// in libjli of OpenJDK. The value of -m is the main class.
	takesValue = []string{
		"-cp", "-classpath", "--class-path", "-p", "--module-path", "--upgrade-module-path", "--add-modules",
		"--enable-native-access", "--limit-modules", "--add-exports", "--add-opens", "--add-reads", "--patch-module",
		"--source",
	}
)

// arguments returns the options of the first java in the command line, or in the script of sh -c.
func arguments(c *corev1.Container) (s source) {
	isJava := func(word string) bool { return path.Base(word) == "java" }
	isOther := func(word string) bool { return !slices.Contains(starters, path.Base(word)) }
	words := slices.Concat(c.Command, c.Args)
	if i := slices.IndexFunc(words, isOther); i > 0 && strings.HasSuffix(words[i-1], "c") {
		script := strings.TrimSpace(strings.ReplaceAll(words[i], "\\\n", ""))
		s.hidden = strings.ContainsAny(script, ";&|<>\\\n") // it is not one plain command
		words = split(script)
	}
	java := slices.IndexFunc(words, isJava)
	if java < 0 {
		return source{hidden: true}
	}
	s.hidden = s.hidden || slices.ContainsFunc(words[:java], isOther)
	for i := java + 1; i < len(words) && !isMainClass(words[i]); i++ {
		s.options = append(s.options, words[i])
		if slices.Contains(takesValue, words[i]) {
			i++
		}
	}
	return s
}

// isMainClass reports whether an argument of java names the program. Its own arguments follow.
func isMainClass(word string) bool {
	isOption := strings.HasPrefix(word, "-") || isReference(word)
	return !isOption || strings.HasPrefix(word, "--module=")
}

var (
	quotedWord = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|\S)+`)
	noQuotes   = strings.NewReplacer(`"`, "", "'", "")
)

// split returns the words of a text without their quotes, or nil if it exceeds maxText.
func split(text string) (words []string) {
	if len(text) > maxText {
		return nil
	}
	for _, word := range quotedWord.FindAllString(text, -1) {
		words = append(words, noQuotes.Replace(word))
	}
	return words
}
