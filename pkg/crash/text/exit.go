// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"cmp"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/lastwords"
)

// endings explain the ends that a program has not chosen.
var endings = map[v1alpha1.Ending]string{
	v1alpha1.EndingLivenessProbe: "liveness probe failed",
	v1alpha1.EndingStartupProbe:  "startup probe failed",
	v1alpha1.EndingKubelet:       "stopped by the kubelet",
	v1alpha1.EndingPostStartHook: "postStart hook failed",
	v1alpha1.EndingEvicted:       "evicted for its storage limit",
	v1alpha1.EndingDeadline:      "deadline exceeded",
	v1alpha1.EndingStartFailed:   "cannot start",
	v1alpha1.EndingWorkerKilled:  "worker out of memory",
}

// Ending returns the words for an ending, such as "liveness probe failed", or "".
func Ending(e v1alpha1.Ending) string { return endings[e] }

// Then joins the failures of a run in their order. It omits empty ones.
func Then(failures ...string) string { return join(", then ", failures...) }

// WhileStopping marks a crash after the deletion of its pod has begun.
const WhileStopping = "while its pod was being stopped"

// Exit returns the title and the text for the summary of an exit. The title is "" if the code says
// the same. The text still begins with the code, from which released programs know the kind.
func Exit(c *v1alpha1.PodCrash) (title, stored string) {
	s := c.Status.Summary
	e := c.Spec.Process.Exit
	stored = s.Text
	if s.ErrorKind != v1alpha1.ErrorUncaught {
		stored = join(": ", s.Code, endings[e.Ending], classText(e, lastwords.Words{}))
	}
	return ExitTitle(c, lastwords.Words{}, ""), stored
}

// classText returns the wording of the class of an exit, or else the reason of a failed start.
func classText(e *v1alpha1.ContainerExit, w lastwords.Words) string {
	class := w.ClassText(lastwords.Class(e.ErrorClass))
	if e.Ending == v1alpha1.EndingStartFailed {
		return cmp.Or(class, e.Reason)
	}
	return class
}

// ExitTitle returns the title of Exit for a program with known last words. probe is the probe after
// which the kubelet was stopping the program when it had its error, or "".
func ExitTitle(c *v1alpha1.PodCrash, w lastwords.Words, probe v1alpha1.Ending) string {
	s := c.Status.Summary
	e := c.Spec.Process.Exit
	ending := endings[e.Ending]
	class := classText(e, w)
	remarks := join(", ", ending, class)
	if s.Logged {
		remarks = join(", ", remarks, "logged")
	}
	if e.DuringStop {
		remarks = join(", ", remarks, "the run ended "+WhileStopping) // its error can be older
	}
	title := s.Code
	if s.ErrorKind == v1alpha1.ErrorExit {
		title = w.Retitle(s.Code)
	}
	if s.ErrorKind != v1alpha1.ErrorUncaught {
		title = join(": ", cmp.Or(ending, title), class)
	} else if remarks != "" {
		title += " (" + remarks + ")"
	}
	title = Then(endings[probe], title)
	if e.Init {
		title = "init container " + c.Spec.ContainerName + ": " + title
	}
	if title == s.Code {
		return ""
	}
	return title
}

// classAdvice names the usual causes of the classes that have a misleading name.
var classAdvice = map[string]string{
	"WrongProcessor": "The file is built for another processor, or it is a script that does not begin with #!. " +
		"A byte order mark (BOM) before #! has the same effect.",
	"FileNotFound": MissingInterpreter,
}

// MissingInterpreter is the advice for a missing file. It applies only if that file is a program.
const MissingInterpreter = "If the file exists and is a program, its interpreter is missing: " +
	"a script has Windows line endings (CRLF) or a wrong #! line, or the image lacks the C library of a binary."

// ExitAdvice returns sentences about the usual causes of an exit that its title does not name, or
// "". The exit can be nil. One with the code 0 must be a crash, which it is only in a loop.
func ExitAdvice(c *v1alpha1.PodCrash) string {
	e := c.Spec.Process.Exit
	s := c.Status.Summary
	switch {
	case e == nil, s != nil && s.ErrorKind == v1alpha1.ErrorUncaught: // a trace shows that the program ran
		return ""
	case e.Code == 0 && e.Ending == "":
		return "The command of the container ends without an error, and Kubernetes restarts it. " +
			"This workload needs a program that keeps running in the foreground, and not as a daemon. " +
			"If it is a task that ends, use a Job."
	}
	return classAdvice[e.ErrorClass]
}

// Titled is like Sentence, for a summary of which only the title, the details, the text and the
// frames from the cause on are known. Without a title, it returns the text.
func Titled(s *v1alpha1.CrashSummary) string {
	switch {
	case s.Title == "":
		return s.Text
	case frames.LacksStack(s.Frames):
		return join(": ", s.Title, s.Details)
	}
	return join(" in ", s.Title, Calls(s.Frames, textCalls))
}

// join joins the parts that are not empty.
func join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}
